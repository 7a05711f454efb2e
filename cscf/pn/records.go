package pn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/controller/machine/diskspace"
	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/cdr/replica"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

const (
	// recordsKey is shared. It has the state.CallRecordStatus of each PN, under the PN's address.
	recordsKey = "call-records"
	// recordsSurvey is longer than in a cluster: the lists of files cross the WAN.
	recordsSurvey = 10 * time.Minute
)

// Records says how a PN of a standalone ring keeps call records.
type Records struct {
	Dir      string // has the folders of package replica; "": the PN takes no part
	KeepDays int    // 0: it keeps neither records nor copies
	Queue    *Calls // has been opened, unless KeepDays is 0
}

func (p *PN) loadRecords() {
	cfg := p.cfg.Records
	if p.cdrs = cmp.Or(p.cfg.Calls, cfg.Queue); cfg.Dir == "" {
		return
	}
	p.replicator = replica.New(replica.Config{
		Store: replica.NewStore(cfg.Dir, string(p.self)), KeepDays: cfg.KeepDays, Clock: p.cfg.Ring.Clock, Log: p.cfg.Log, Call: p.askReplica,
		Nodes: func() replica.Nodes { return recordKeepers{p, p.Shared(recordsKey)} }, SurveyEvery: recordsSurvey,
		Publish: func(ctx context.Context, pn string, status state.CallRecordStatus) error {
			value, _ := cbor.Marshal(status) // its types always encode
			return p.PutShared(ctx, recordsKey, kv.Record{Name: pn, Value: value})
		},
		DiskLow: func() bool { return diskspace.Of(p.cfg.Machine, cfg.Dir).Level(diskspace.OK) != diskspace.OK },
		Tick:    func() <-chan time.Time { return time.After(time.Second) },
	})
	handleAll(p, replica.Service, p.replicator.Respond)
}

func (p *PN) startRecords() {
	if p.replicator != nil {
		p.wg.Go(func() { p.replicator.Run(p.ctx) })
	}
	if p.cfg.Calls != nil {
		p.wg.Go(func() { p.deliverCalls("the cluster", p.sendToCluster) })
	} else if p.cdrs != nil {
		p.wg.Go(p.writeCalls)
	}
}

// writeCalls appends the complete call records to the PN's files until it is closed.
func (p *PN) writeCalls() {
	var log *cdr.Log
	p.deliverCalls("their file", func(batch [][]byte) error {
		records, err := decodeRecords(batch)
		if err == nil && log == nil {
			log, err = cdr.Open(filepath.Join(p.cfg.Records.Dir, replica.OwnDir), p.cfg.Records.KeepDays, p.cfg.Ring.Clock)
		}
		now := time.Now()
		if err == nil {
			err = log.Append(records, now)
		}
		if err != nil {
			p.cdrs.fail(err)
			return err
		}
		p.replicator.Appended(now, nil)
		return nil
	})
	if log != nil {
		_ = log.Close() // every line is on disk
	}
}

func (p *PN) askReplica(ctx context.Context, pn string, r replica.Request) (replica.Reply, error) {
	if p.ring.IsDown(chord.Peer(pn)) {
		return replica.Reply{}, errors.New("the PN is down")
	}
	return askOne[replica.Reply](ctx, p, chord.Peer(pn), replica.Service, r)
}

// recordKeepers implements replica.Nodes.
type recordKeepers struct {
	pn       *PN
	statuses []kv.Record
}

func (recordKeepers) Replicates(string) bool { return true }
func (recordKeepers) Admits(string) bool     { return true }

func (k recordKeepers) Names() (names []string) {
	up, down := k.pn.everyPN()
	for _, pn := range slices.Concat(up, down) {
		names = append(names, string(pn))
	}
	return names
}

func (k recordKeepers) CallRecordStatus(pn string) (status state.CallRecordStatus, ok bool) {
	r, _ := kv.Find(k.statuses, pn)
	ok = decoding.Unmarshal(r.Value, &status) == nil
	return status, ok
}

// CallRecordPeers lists the super nodes, from the next address on, and then the PN's own ordinary nodes.
func (k recordKeepers) CallRecordPeers(self string) (peers []string) {
	up, down, attached := k.pn.ring.Members()
	supers := slices.Sorted(slices.Values(slices.Concat(up, down)))
	next, _ := slices.BinarySearch(supers, chord.Peer(self))
	for _, pn := range slices.Concat(supers[next:], supers[:next], slices.Sorted(slices.Values(attached))) {
		if status, _ := k.CallRecordStatus(string(pn)); status.KeepDays > 0 && string(pn) != self && !slices.Contains(peers, string(pn)) {
			peers = append(peers, string(pn))
		}
	}
	return peers
}

// CallRecordFiles returns the files of call records that the PNs have now; nil beside a cluster. Each PN
// that does not answer is missing, since it may be cut off and go on writing records.
func (p *PN) CallRecordFiles(ctx context.Context) *replica.Catalog {
	if p.replicator == nil {
		return nil
	}
	return replica.NewCatalogOf(ctx, recordKeepers{pn: p}, false, p.askReplica)
}

// CallRecords is that of admin.Source.
func (p *PN) CallRecords(ctx context.Context, q api.CallRecordQuery) (api.CallRecordPage, error) {
	files := p.CallRecordFiles(ctx)
	if files == nil {
		return api.CallRecordPage{}, api.Errorf(api.NotFound, "the call records of this ring are at its cluster").
			Advise("run 'bellwether cdr list' on a node of the cluster")
	}
	return callreport.Records{Calls: p.Calls, List: func(ctx context.Context, q cdr.Query) ([]cdr.Record, bool, int, error) {
		records, more := files.List(ctx, q)
		return records, more, len(files.Missing), nil
	}}.Page(ctx, q)
}

// recordedCalls counts the calls in progress whose records are open here.
func (p *PN) recordedCalls() int {
	open, _ := p.cdrs.count()
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	for _, h := range p.halves.answered {
		if h.Side == callerSide && h.gone() {
			open--
		}
	}
	return max(0, open)
}

// handOverRecords returns when another PN has all complete call records.
func (p *PN) handOverRecords(ctx context.Context) error {
	if p.replicator == nil {
		return nil
	}
	if err := p.awaitDelivery(ctx); err != nil {
		return err
	}
	return p.replicator.HandOver(ctx)
}

// awaitDelivery returns when a file or the cluster has all complete call records.
func (p *PN) awaitDelivery(ctx context.Context) error {
	for _, queued := p.cdrs.count(); queued > 0; _, queued = p.cdrs.count() {
		if cause := p.cdrs.failure(); cause != "" {
			return fmt.Errorf("call records are not stored: %s", cause)
		}
		if !sleep(ctx, retryDelay) {
			return ctx.Err()
		}
	}
	return nil
}
