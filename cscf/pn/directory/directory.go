// Package directory is what a ring stores, as one PN reads and changes it: users with their
// passwords, contacts and mailboxes, the dial plan, the list of PNs, and a cluster's copy.
//
// A key has one owner, which is the authority. A PN also keeps copies: of its own users, and of
// the shared keys, from which it builds a state.State for the parts that it shares with a cluster.
//
// Invariants:
//   - A change is acknowledged when the owner and its replicas have stored it, or this PN alone
//     if it reaches no owner and keeps the key.
//   - What a user has belongs to one holder of the identity, and ends with that holder.
//
// Failure mode: both sides of a partition take changes, which are merged field by field; see edits.go.
package directory

import (
	"context"
	"log/slog"
	"math"
	"net/netip"
	"sync"
	"sync/atomic"

	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/dialplan"
	"bellwether/ha/chord"
	"bellwether/ha/chord/overlay"
	"bellwether/media/mediaserver/kv"
)

// Config describes the PN of a Directory.
type Config struct {
	Home home.Network
	Self chord.Peer
	SIP  netip.AddrPort // where phones reach the PN
	// State is that of the PN without users and without a dial plan.
	State         *state.State
	BesideCluster bool
	// Written is called when records of a key have been stored at this PN as their owner.
	Written func(key string, records []kv.Record)
	Log     *slog.Logger
}

// Directory is a kv.Store, once Audio is set. Its methods are safe for concurrent use.
type Directory struct {
	kv.Audio

	cfg   Config
	self  chord.Peer
	ctx   context.Context
	peers *peers.Peers

	st        atomic.Pointer[state.State]
	plan      plan
	unlisted  unlisted
	copies    copies
	revoked   []func(aor string)                                  // see WatchRevocations
	confined  []func(aor string, outside func(entry string) bool) // see WatchNetworks
	conflicts atomic.Pointer[conflictList]
	editing   sync.Mutex // held from the reading of a record's edits to the writing of the next
}

// New returns a Directory that works until ctx ends. Load and Run must follow.
func New(ctx context.Context, ring *peers.Peers, cfg Config) *Directory {
	dir := &Directory{cfg: cfg, self: cfg.Self, ctx: ctx, peers: ring}
	dir.st.Store(cfg.State)
	dir.plan.domain, dir.plan.applied = cfg.Home.Domain, map[string]map[string][]byte{}
	dir.plan.sites.Store(&dialplan.Sites{Self: string(cfg.Self), Trunks: map[string]dialplan.Site{}})
	dir.plan.userSites = map[string]string{}
	dir.unlisted.wake = make(chan struct{}, 1)
	dir.copies.init()
	ring.Handle(usersService, dir.answerUsers)
	peers.HandleAll(ring, settleService, dir.answerSettle)
	dir.answerForHolders()
	return dir
}

// Configure sets the callbacks by which the overlay tells of records, and asks about them.
func (dir *Directory) Configure(ring *overlay.Config) {
	ring.IsUser = func(_, name string) bool { return IsPassword(name) }
	ring.Changed = dir.copies.add
}

// Load applies this PN's copies when it begins to enter the ring, and follows their changes.
func (dir *Directory) Load(wg *sync.WaitGroup) {
	dir.loadPlan()
	wg.Go(dir.keepDirectory)
	wg.Go(dir.watchCopies)
}

// Run begins the work that needs the other PNs, once this one has entered the ring.
func (dir *Directory) Run(wg *sync.WaitGroup) {
	wg.Go(dir.keepShared)
	wg.Go(dir.keepResidents)
	wg.Go(dir.auditServices)
}

// Answer carries out a query about records.
func (dir *Directory) Answer(ctx context.Context, q peers.Query) (r peers.Reply, err error) {
	switch q.Op {
	case peers.GetOp:
		r.PN.SIP = dir.cfg.SIP
		r.Records, err = dir.Owned(q.Key)
		r.Incomplete = !dir.peers.Ring.Complete()
		if q.Name != "" {
			r.Records, err = dir.ownedNamed(q.Key, q.Name)
		}
	case peers.PutOp, peers.SharedOp:
		var shown listing
		_ = peers.Decoding.Unmarshal(q.Body, &shown) // most have none
		err = dir.put(ctx, q.Key, q.Records, shown)
	case peers.MergeOp:
		err = dir.merge(ctx, q)
	case peers.SuccessionOp:
		err = dir.answerSuccession(ctx, q)
	case peers.TotalOp:
		r.Total = dir.ownChecksums(clusterPasswordName, "", math.MaxInt).total()
	case peers.ChecksumsOp:
		r.Checksums = dir.ownChecksums(q.Name, q.Key, auditPage)
	case peers.KeysOp:
		r.Keys = dir.ownKeys(q.Key)
	default:
		err = peers.ErrUnsupported
	}
	return r, err
}
