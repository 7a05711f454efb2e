package workerproc

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"bellwether/cscf/report/cdr"
)

// The sizes of a day's file at which a node takes no more missed calls, and no more messages.
// So calls cannot crowd messages out, and neither can keep an operator from marking them.
const (
	missedCallBytes = 2 << 20
	messageBytes    = 4 << 20
)

// missedLog is role.MissedLog. Its entries share the queue, the copies and the alarm of the CDRs.
type missedLog struct {
	p       *Process
	pending atomic.Int64 // bytes
}

func (l *missedLog) Accepts(kind cdr.MissedKind) error {
	p := l.p
	used := p.replicator.Store.MissedBytes(time.Now()) + l.pending.Load()
	switch trouble, _ := p.charges.trouble(); {
	case p.cfg.CDR.KeepDays == 0:
		return errors.New("cdr.keep_days is 0")
	case kind == cdr.MissedCall && used >= missedCallBytes, kind == cdr.MissedMessage && used >= messageBytes:
		return fmt.Errorf("the node has reached its daily limit with %d MB of missed calls and messages", used>>20)
	case kind == cdr.MissedCall: // it waits in its group's store, and nobody waits for it
		return nil
	case trouble != "":
		return errors.New("the node cannot write call records")
	case kind == cdr.MissedMessage && p.replicator.DiskLow():
		return errors.New("the node's disk is nearly full")
	}
	return nil
}

func (l *missedLog) Write(m cdr.Missed, written func()) error {
	line, err := m.Line() // in the queue, an entry that no file takes would hold up all others
	if err != nil {
		return err
	}
	size := int64(len(line))
	if !l.p.charges.add(charge{missed: &m, written: func() { l.pending.Add(-size); written() }}) {
		return errors.New("too many call records wait for the disk")
	}
	l.pending.Add(size)
	return nil
}

// answer is the node's replica.MissedService.
func (l *missedLog) answer(ctx context.Context, request []byte) ([]byte, error) {
	m, ok := cdr.ParseMissed(request)
	if !ok {
		return nil, cdr.ErrRecord
	}
	if err := l.Accepts(m.Kind); err != nil {
		return nil, err
	}
	written := make(chan struct{})
	if err := l.Write(m, func() { close(written) }); err != nil {
		return nil, err
	}
	select {
	case <-written:
		return nil, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
