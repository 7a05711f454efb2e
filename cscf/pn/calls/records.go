package calls

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/machine"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/machine/diskspace"
	"bellwether/controller/state"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/cdr/replica"
	"bellwether/ha"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

const (
	// recordsKey is shared. It has the state.CallRecordStatus of each PN, under the PN's address.
	recordsKey = "call-records"
	// recordsSurvey is longer than in a cluster: the lists of files cross the WAN.
	recordsSurvey = 10 * time.Minute
)

// RecordsConfig says how a PN keeps call records.
type RecordsConfig struct {
	Queue *Queue // has been opened; nil: the PN keeps no records of its own calls
	// Dir has the folders of package replica. "": the ring is beside a cluster, which takes the records.
	Dir      string
	KeepDays int // 0: it keeps neither records nor copies
	// Charge, if not nil, makes the PN one of the cluster. It returns when the cluster has
	// call records on disk.
	Charge func(context.Context, []cdr.Record) error

	Self    chord.Peer
	Clock   *ha.SteadyClock
	Machine machine.Machine
	Log     *slog.Logger
}

// Records takes a PN's call records to its files and their copies, or to the cluster.
type Records struct {
	Queue *Queue

	cfg        RecordsConfig
	ctx        context.Context
	wg         *sync.WaitGroup
	peers      *peers.Peers
	dir        *directory.Directory
	replicator *replica.Replicator // nil beside a cluster
}

// NewRecords returns the Records of a PN, whose goroutines join wg and end with ctx.
func NewRecords(ctx context.Context, wg *sync.WaitGroup, ring *peers.Peers, dir *directory.Directory, cfg RecordsConfig) *Records {
	rs := &Records{Queue: cfg.Queue, cfg: cfg, ctx: ctx, wg: wg, peers: ring, dir: dir}
	if cfg.Dir == "" {
		return rs
	}
	rs.replicator = replica.New(replica.Config{
		Store: replica.NewStore(cfg.Dir, string(rs.cfg.Self)), KeepDays: cfg.KeepDays, Clock: rs.cfg.Clock, Log: rs.cfg.Log, Call: rs.askReplica,
		Nodes: func() replica.Nodes { return recordKeepers{rs, rs.dir.Shared(recordsKey)} }, SurveyEvery: recordsSurvey,
		Publish: func(ctx context.Context, pn string, status state.CallRecordStatus) error {
			value, _ := cbor.Marshal(status) // its types always encode
			return rs.dir.PutShared(ctx, recordsKey, kv.Record{Name: pn, Value: value})
		},
		DiskLow: func() bool { return diskspace.Of(rs.cfg.Machine, cfg.Dir).Level(diskspace.OK) != diskspace.OK },
		Tick:    func() <-chan time.Time { return time.After(time.Second) },
	})
	peers.HandleAll(rs.peers, replica.Service, rs.replicator.Respond)
	return rs
}

func (rs *Records) start() {
	if rs.replicator != nil {
		rs.wg.Go(func() { rs.replicator.Run(rs.ctx) })
	}
	switch {
	case rs.Queue == nil:
	case rs.replicator == nil:
		rs.wg.Go(func() { rs.deliverCalls("the cluster", rs.sendToCluster) })
	default:
		rs.wg.Go(rs.writeCalls)
	}
}

// writeCalls appends the complete call records to the PN's files until it is closed.
func (rs *Records) writeCalls() {
	var log *cdr.Log
	rs.deliverCalls("their file", func(batch [][]byte) error {
		records, err := decodeRecords(batch)
		if err == nil && log == nil {
			log, err = cdr.Open(filepath.Join(rs.cfg.Dir, replica.OwnDir), rs.cfg.KeepDays, rs.cfg.Clock)
		}
		now := time.Now()
		if err == nil {
			err = log.Append(records, now)
		}
		if err != nil {
			rs.Queue.fail(err)
			return err
		}
		rs.replicator.Appended(now, nil)
		return nil
	})
	if log != nil {
		_ = log.Close() // every line is on disk
	}
}

func (rs *Records) askReplica(ctx context.Context, pn string, r replica.Request) (replica.Reply, error) {
	if rs.peers.Ring.IsDown(chord.Peer(pn)) {
		return replica.Reply{}, errors.New("the PN is down")
	}
	return peers.AskOne[replica.Reply](ctx, rs.peers, chord.Peer(pn), replica.Service, r)
}

// recordKeepers implements replica.Nodes.
type recordKeepers struct {
	records  *Records
	statuses []kv.Record
}

func (recordKeepers) Replicates(string) bool { return true }
func (recordKeepers) Admits(string) bool     { return true }

func (k recordKeepers) Names() (names []string) {
	up, down := k.records.peers.All()
	for _, pn := range slices.Concat(up, down) {
		names = append(names, string(pn))
	}
	return names
}

func (k recordKeepers) CallRecordStatus(pn string) (status state.CallRecordStatus, ok bool) {
	r, _ := kv.Find(k.statuses, pn)
	ok = peers.Decoding.Unmarshal(r.Value, &status) == nil
	return status, ok
}

// CallRecordPeers lists the super nodes, from the next address on, and then the PN's own ordinary nodes.
func (k recordKeepers) CallRecordPeers(self string) (peers []string) {
	up, down, attached := k.records.peers.Ring.Members()
	supers := slices.Sorted(slices.Values(slices.Concat(up, down)))
	next, _ := slices.BinarySearch(supers, chord.Peer(self))
	for _, pn := range slices.Concat(supers[next:], supers[:next], slices.Sorted(slices.Values(attached))) {
		if status, _ := k.CallRecordStatus(string(pn)); status.KeepDays > 0 && string(pn) != self && !slices.Contains(peers, string(pn)) {
			peers = append(peers, string(pn))
		}
	}
	return peers
}

// Files returns the files of call records that the PNs have now; nil beside a cluster. Each PN
// that does not answer is missing, since it may be cut off and go on writing records.
func (rs *Records) Files(ctx context.Context) *replica.Catalog {
	if rs.replicator == nil {
		return nil
	}
	return replica.NewCatalogOf(ctx, recordKeepers{records: rs}, false, rs.askReplica)
}

// HandOverRecords returns when another PN has all complete call records.
func (rs *Records) HandOverRecords(ctx context.Context) error {
	if rs.replicator == nil {
		return nil
	}
	if err := rs.awaitDelivery(ctx); err != nil {
		return err
	}
	return rs.replicator.HandOver(ctx)
}

// awaitDelivery returns when a file or the cluster has all complete call records.
func (rs *Records) awaitDelivery(ctx context.Context) error {
	for _, queued := rs.Queue.Count(); queued > 0; _, queued = rs.Queue.Count() {
		if cause := rs.Queue.failure(); cause != "" {
			return fmt.Errorf("call records are not stored: %s", cause)
		}
		if !cadence.Sleep(ctx, peers.RetryDelay) {
			return ctx.Err()
		}
	}
	return nil
}

// Restore is replica.Store.Restore at this PN.
func (rs *Records) Restore(name string, content io.Reader) error {
	if rs.replicator == nil {
		return errors.New("restore call records: those of this ring are kept by its cluster")
	}
	return rs.replicator.Store.Restore(name, content)
}
