package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"
)

// How a member reads the log of another, which need not lead.
const (
	entriesPath  = "/v1/entries"
	snapshotPath = "/v1/snapshot"

	pageEntries = 1024
	pageBytes   = 1 << 20 // exceeded by at most one entry
)

// logPage is the entries that follow an index.
type logPage struct {
	Previous  *logEntry  `cbor:"p,omitempty"` // at that index; nil: the log lacks it
	Entries   []logEntry `cbor:"e,omitempty"`
	Compacted bool       `cbor:"c,omitempty"` // only a snapshot has the first of them
}

// logEntry is a raft.Log with its time to the nanosecond.
type logEntry struct {
	Index uint64       `cbor:"i"`
	Term  uint64       `cbor:"t"`
	Type  raft.LogType `cbor:"y"`
	Data  []byte       `cbor:"d"`
	Sec   int64        `cbor:"s"`
	Nsec  int64        `cbor:"n"`
}

func entryOf(l raft.Log) logEntry {
	return logEntry{l.Index, l.Term, l.Type, l.Data, l.AppendedAt.Unix(), int64(l.AppendedAt.Nanosecond())}
}

func (e logEntry) log() *raft.Log {
	return &raft.Log{Index: e.Index, Term: e.Term, Type: e.Type, Data: e.Data, AppendedAt: time.Unix(e.Sec, e.Nsec)}
}

func (c *Controller) fetchPage(ctx context.Context, node string, after uint64) (page logPage, err error) {
	body, err := cbor.Marshal(after)
	if err != nil {
		return page, fmt.Errorf("encode an index: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, rpcTimeout)
	defer cancel()
	err = c.ask(ctx, node, entriesPath, body, &page)
	return page, err
}

func (c *Controller) answerEntries(w http.ResponseWriter, r *http.Request) {
	var after uint64
	if read(w, r, &after) {
		page, err := c.readPage(after)
		answer(w, page, err)
	}
}

func (c *Controller) readPage(after uint64) (page logPage, err error) {
	var previous raft.Log
	if c.disk.GetLog(after, &previous) == nil {
		page.Previous = new(entryOf(previous))
		page.Previous.Data = nil
	}
	for i, size := after+1, 0; i <= c.raft.LastIndex() && size < pageBytes && len(page.Entries) < pageEntries; i++ {
		var l raft.Log
		err := c.disk.GetLog(i, &l)
		if errors.Is(err, raft.ErrLogNotFound) { // also before a snapshot that this member has installed
			return logPage{Compacted: true}, nil
		}
		if err != nil {
			return page, fmt.Errorf("read the log: %w", err)
		}
		page.Entries = append(page.Entries, entryOf(l))
		size += len(l.Data)
	}
	return page, nil
}

// answerSnapshot sends a raft.InstallSnapshotRequest for the newest snapshot, and then its content.
func (c *Controller) answerSnapshot(w http.ResponseWriter, _ *http.Request) {
	list, err := c.snapshots.List()
	if err != nil || len(list) == 0 {
		answer(w, nil, errors.Join(errors.New("there is no snapshot"), err))
		return
	}
	meta, content, err := c.snapshots.Open(list[0].ID)
	if err != nil {
		answer(w, nil, err)
		return
	}
	defer func() { _ = content.Close() }() // only read
	answer(w, raft.InstallSnapshotRequest{
		SnapshotVersion: meta.Version, LastLogIndex: meta.Index, LastLogTerm: meta.Term,
		Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex, Size: meta.Size,
	}, nil)
	_, _ = io.Copy(w, content) // Raft refuses a snapshot that is cut short
}
