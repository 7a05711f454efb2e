package voicemailworker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/ha"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
)

// StoreQuery is for the group that has the mailboxes.
var StoreQuery = role.Query[storeQuery, storeReply]{Name: "store", Idempotent: true}

// backupWait is how long a backup or a restore waits for that group. It outlasts a failover.
const backupWait = 3 * time.Second

// RestoringSetting is set while a restore fills the store. The worker withdraws no mailbox meanwhile.
const RestoringSetting = restoringSetting

// unloaded reports whether a restore has yet to load the mailbox or attendant of an identity.
func (g *group) unloaded(identity string) bool {
	st, none := g.env.State(), state.UserServices{}
	_, restoring := st.Setting(restoringSetting)
	return restoring && st.UserServices(identity) != none && mediaserver.Services(g.store.records(identity)) == none
}

// checkLoaded refuses a query that would take what a restore has yet to load for absent, or
// that the load could undo.
func (g *group) checkLoaded(ctx context.Context, q api.MediaQuery) error {
	const advice = "try again; 'bellwether status' shows the progress"
	waits := g.unloaded(q.User)
	switch _, restoring := g.env.State().Setting(restoringSetting); {
	case !restoring:
	case q.Op == api.RemoveMailbox || q.Op == api.RemoveAttendant:
		return api.Errorf(api.Unavailable, "a restore has yet to load some voicemail, and could bring %s back", q.User).Advise(advice)
	case q.User == "":
		keys, _ := g.store.Keys(ctx, "", 1)
		waits = len(keys) == 0
	}
	if !waits {
		return nil
	}
	return api.Errorf(api.Unavailable, "a restore has yet to load %s", cmp.Or(q.User, "the mailboxes and attendants")).Advise(advice)
}

type storeOp string

const (
	opKeys      storeOp = "keys"
	opGet       storeOp = "get"
	opPut       storeOp = "put"
	opReadBlob  storeOp = "read"
	opWriteBlob storeOp = "write"

	// These are for the calls of other groups.
	opGetOwned   storeOp = "owned"
	opProbe      storeOp = "probe"
	opAdoptBlob  storeOp = "adopt"
	opDeleteBlob storeOp = "delete"
)

// storeQuery is a call of a method of kv.Store.
type storeQuery struct {
	Op      storeOp
	Key     string
	Limit   int
	Records []kv.Record
	Ref     kv.Ref
	Data    []byte
}

type storeReply struct {
	Keys       []string
	Records    []kv.Record
	Data       []byte
	Error      string
	Incomplete bool // the error is kv.ErrIncomplete
	DiskFull   bool // the error is kv.ErrDiskFull
	Deposed    bool // the group's next worker may succeed
}

// diskFull is a kv.ErrDiskFull whose text may name the node.
type diskFull string

func (e diskFull) Error() string { return string(e) }
func (diskFull) Unwrap() error   { return kv.ErrDiskFull }

// Err is the error that role.Ask returns, or waits out.
func (r storeReply) Err() (err error) {
	switch {
	case r.Incomplete:
		err = kv.ErrIncomplete
	case r.DiskFull:
		err = diskFull(r.Error)
	case r.Error != "":
		err = errors.New(r.Error)
	}
	if err != nil && r.Deposed {
		return role.DeliveryError{Err: err, MayHaveRun: true}
	}
	return err
}

// respondStore answers a RemoteStore or a callStore.
func (g *group) respondStore(_ context.Context, q storeQuery) (storeReply, error) {
	ctx, cancel := context.WithTimeout(g.ctx, queryTimeout)
	defer cancel()
	r, err := g.doStore(ctx, q)
	if err != nil {
		r = storeReply{
			Error: err.Error(), Incomplete: errors.Is(err, kv.ErrIncomplete), DiskFull: errors.Is(err, kv.ErrDiskFull),
			Deposed: errors.Is(err, role.ErrNotServing) || errors.Is(err, ha.ErrNotServing) || !g.env.Serving(),
		}
	}
	return r, nil
}

func (g *group) doStore(ctx context.Context, q storeQuery) (r storeReply, err error) {
	switch q.Op {
	case opKeys:
		r.Keys, err = g.store.Keys(ctx, q.Key, q.Limit)
	case opGet:
		r.Records, err = g.store.Get(ctx, q.Key)
	case opPut:
		err = g.store.Put(ctx, q.Key, q.Records...)
	case opReadBlob:
		r.Data, err = q.Ref.Read(ctx, g.store)
	case opWriteBlob:
		_, err = kv.WriteBlob(ctx, g.store, q.Ref.ID, q.Data, q.Ref.TTL)
	case opGetOwned:
		r.Records, err = ownedStore{g.store, g.outsideHSS}.Get(ctx, q.Key)
	case opProbe:
		err = g.store.Probe(ctx)
	case opAdoptBlob:
		err = g.store.files.Adopt(ctx, q.Ref.Blob, q.Ref.TTL)
	case opDeleteBlob:
		err = g.store.DeleteBlob(ctx, q.Ref.Blob)
	default:
		err = fmt.Errorf("the operation %.20q is unknown", q.Op)
	}
	return r, err
}

// RemoteStore sends a query to the group that has the mailboxes. It has the methods of
// kv.Store that a backup and a restore need.
type RemoteStore role.Target

func (s RemoteStore) call(ctx context.Context, q storeQuery) (storeReply, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout+backupWait)
	defer cancel()
	query := StoreQuery
	query.MaxWait = backupWait
	return role.Ask(ctx, role.Target(s), query, q)
}

// Keys is that of kv.Store.
func (s RemoteStore) Keys(ctx context.Context, after string, limit int) ([]string, error) {
	r, err := s.call(ctx, storeQuery{Op: opKeys, Key: after, Limit: limit})
	return r.Keys, err
}

// Get is that of kv.Store.
func (s RemoteStore) Get(ctx context.Context, key string) ([]kv.Record, error) {
	r, err := s.call(ctx, storeQuery{Op: opGet, Key: key})
	return r.Records, err
}

// Put is that of kv.Store.
func (s RemoteStore) Put(ctx context.Context, key string, records ...kv.Record) error {
	_, err := s.call(ctx, storeQuery{Op: opPut, Key: key, Records: records})
	return err
}

// ReadBlob is that of kv.Store.
func (s RemoteStore) ReadBlob(ctx context.Context, b kv.Blob) ([]byte, error) {
	r, err := s.call(ctx, storeQuery{Op: opReadBlob, Ref: kv.Ref{Blob: b}})
	return r.Data, err
}

// WriteBlob is that of kv.Store.
func (s RemoteStore) WriteBlob(ctx context.Context, id string, data []byte, ttl time.Duration) error {
	_, err := s.call(ctx, storeQuery{Op: opWriteBlob, Ref: kv.Ref{Blob: kv.Blob{ID: id}, TTL: ttl}, Data: data})
	return err
}
