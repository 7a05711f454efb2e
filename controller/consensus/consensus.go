// Package consensus keeps the cluster state the same on every controller: it
// runs Raft (hashicorp/raft) over the mesh, with package state as its FSM.
//
// Any member takes a command. Commands are gathered for at most a millisecond
// into one log entry, sent to the leader, and sent again with the same request
// ids, which take effect once, for as long as the outcome is not known and
// somebody still waits for it.
//
// The package does not decide what should change, and does not serve the operators'
// API. A cluster begins with the same list of 1, 3 or 5 members on each of them. From
// the first ChangeMembership on the list is in the state, and the leader adapts the
// Raft configuration by the steps of package membership.
//
// Invariants: what Propose has acknowledged is on the disks of a majority and
// in the local copy. Reservations live in the leader's memory only; a new
// leader has none. The data directory belongs to one node of one cluster, and
// is refused to any other before anything in it is opened. A cluster begins only
// by a majority that lists the same members, and once: a member that lost its
// log comes back without a vote until it has caught up. No member gives up an entry that it
// knows as committed: it refuses a leader that lacks one. Neither a slow
// follower of Follow nor a burst of proposals takes more than a fixed amount
// of memory.
//
// Failure modes: without a majority, Propose and Reserve wait until their
// context ends and then say that the outcome is unknown. A member whose disk is full,
// fails or stalls keeps running, and gives up the leadership only if the voters that are
// better off are a quorum: see Space. Disks that are slow make an election take longer:
// each ballot gets twice the time of the last.
package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"bellwether/controller/failover/membership"
	"bellwether/controller/fitness"
	"bellwether/controller/machine"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

// The protocols on the mesh.
const (
	RaftProtocol = "bw-raft/1"
	APIProtocol  = mesh.APIProtocol
)

// Timings. Elections end within 0.44 s (p99) with these.
const (
	// Also the heartbeat timeout and the leader lease. Half of it, on a busy
	// machine with one of three controllers dead, deposed the leader once a second.
	electionTimeout = 150 * time.Millisecond
	// Followers learn of a commit with the next entry, or after this time to
	// twice of it. Propose on a follower waits for it.
	commitTimeout = 10 * time.Millisecond
	rpcTimeout    = 2 * time.Second
	// Idle connections to a member. When they end, for the age of their
	// certificates, each costs a heartbeat that fails, and the leader can miss
	// one, not several.
	pooledStreams = 1
	closeTimeout  = 5 * time.Second
	keptSnapshots = 2
)

// Errors of a Controller, besides those of contexts.
var (
	// ErrClosed means that the controller is closed.
	ErrClosed = errors.New("controller is closed")
	// ErrNoLeader means that no leader is known at the moment.
	ErrNoLeader = errors.New("no leader")
)

// Member is one controller of the cluster.
type Member struct {
	Name string // the node's name, as in its certificate
	Addr string // host:port of its mesh
}

// Config says who this member is and where it keeps its log.
type Config struct {
	Machine machine.Machine

	Node      string
	ClusterID string
	DataDir   string // made if need be; belongs to this package
	Members   []Member
	Mesh      *mesh.Mesh // its protocols RaftProtocol, APIProtocol and unaryProtocol are the controller's; stays the caller's to close
	// Membership is what SaveMembership last got. Unless its revision is 0, it supersedes Members.
	Membership     state.Membership
	SaveMembership func(state.Membership) error // may be nil
	// Renumbered says that Membership has new addresses, which the log may lack: see state.Renumber.
	Renumbered bool
	// Init, if not nil, is proposed until the cluster has an identity. An empty
	// Secret in it is replaced by a random one. Members may all have one: the
	// first to be committed wins.
	Init *state.Init
	// Settings are set by the member whose Init wins.
	Settings []state.Set
	// Restarted says that the node has kept running since a controller before this one had a
	// leader. The only voter of two then does not wait for the other node.
	Restarted bool
	// Begun says that the cluster is known to have begun: with an empty log this
	// member only comes back to it.
	Begun   bool
	Fitness *fitness.Tracker // gets the readings of the disk; may be nil
	Log     *slog.Logger     // nil: slog.Default()

	// For tests.
	logStore        func(raft.LogStore) raft.LogStore       // puts a fault in the log's way
	voteStore       func(raft.StableStore) raft.StableStore // and in that of the votes
	watchPeriod     time.Duration                           // between the leader's empty entries
	electionTimeout time.Duration                           // also the leader lease
	snapshotCheck   time.Duration                           // 0: the constant
	cut             func(to string) bool                    // nothing gets to that member; nil: everything does
	version         int                                     // that this member reports; 0: state.Version
	versionTimeout  time.Duration                           // for the other members' reports
	since           func(state.Command) int                 // nil: Command.Since
}

// Controller is this member. Its methods may be called from any goroutine.
type Controller struct {
	cfg       Config
	log       *slog.Logger
	known     *membership.Watcher
	gossip    chan state.Membership // capacity 1: see learn
	local     *replica
	raft      *raft.Raft
	trans     *raft.NetworkTransport
	ballots   chan uint64   // terms in which this member asks for votes; capacity 1
	mute      atomic.Bool   // nothing of raft leaves any more: see judgeDisk
	staleTerm atomic.Uint64 // the last in which this member, as leader, was refused for a newer one
	store     *raftboltdb.BoltStore
	merging   barrier[*mergedBatch]
	disk      *disk // around store
	spaces    spaces
	mux       *http.ServeMux
	server    *http.Server
	client    *client
	reserving *client // or under overload, registrations that begin would starve those that end
	urgent    *client // for what must not wait behind proposals
	leader    leaderWatch
	beats     *beats
	door      *door
	founding  founding
	replayed  chan struct{} // see watchReplay
	ousted    chan error    // capacity 1
	campaigns chan struct{} // capacity 1: see forgetLeader
	fencing   chan struct{} // capacity 1: wakes keepFence
	lagging   chan struct{} // capacity 1: wakes readAhead
	batches   chan *proposal
	slots     chan struct{} // one per batch under way

	snapshots   raft.SnapshotStore
	requests    chan raft.RPC // to Raft
	screening   chan struct{} // capacity 1: is held while a request is screened and handed to Raft
	saved       mark          // of the last change that was committed before this run
	runID       uint64        // see twins
	began       time.Time
	comparisons comparisons
	refusals    refusals

	reconciler reconciler
	elections  electionHold

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup
	once   sync.Once
	err    error // of Close
}

// Start opens the data directory and joins, or with the other members begins,
// the cluster. It does not wait for a leader: see Wait.
func Start(ctx context.Context, cfg Config) (*Controller, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("start controller: %w", err)
	}
	c, err := start(cfg)
	if err != nil {
		return nil, fmt.Errorf("start controller %s: %w", cfg.Node, err)
	}
	return c, nil
}

func start(cfg Config) (*Controller, error) {
	if cfg.Log == nil {
		cfg.Log = slog.Default()
	}
	cfg.watchPeriod = cmp.Or(cfg.watchPeriod, watchPeriod)
	if cfg.electionTimeout == 0 {
		cfg.electionTimeout = electionTimeout
	}
	cfg.version = cmp.Or(cfg.version, state.Version)
	cfg.versionTimeout = cmp.Or(cfg.versionTimeout, versionTimeout)
	members, err := checkMembers(cfg.Node, cfg.Members)
	if err != nil {
		return nil, err
	}
	if err := Superseded(cfg.DataDir); err != nil {
		return nil, err
	}
	known := cfg.orInitial(cfg.Membership)
	if known.Revision > 0 {
		members, cfg.Begun = nil, true
	}
	if err := claim(cfg.DataDir, cfg.ClusterID, cfg.Node, members); err != nil {
		return nil, err
	}
	if err := checkDisk(cfg, len(known.Members) == 1); err != nil {
		return nil, err
	}
	if err := examine(cfg.DataDir, len(known.Members) == 1); errors.Is(err, ErrDamaged) {
		if len(known.Members) == 1 {
			advice := "restore a backup with 'bellwether backup restore'"
			if errors.Is(err, errAltered) {
				advice += ", or discard the damaged entries with 'bellwether cluster recover'"
			}
			return nil, fmt.Errorf("%w; no other controller has its state: stop the node, then %s", err, advice)
		}
		aside, moved := setAside(cfg.DataDir)
		if moved != nil {
			return nil, errors.Join(err, moved)
		}
		cfg.Log.Error("controller log is damaged; moved it aside and resyncing from the other controllers", "aside", aside, "err", err)
		if err := claim(cfg.DataDir, cfg.ClusterID, cfg.Node, members); err != nil {
			return nil, err
		}
		cfg.Begun = true // else there would have been no log
	} else if err != nil {
		return nil, err
	}
	c := &Controller{
		cfg: cfg, log: cfg.Log, local: newReplica(cfg.Log), ousted: make(chan error, 1), replayed: make(chan struct{}),
		known: membership.NewWatcher(known), gossip: make(chan state.Membership, 1), reconciler: newReconciler(), fencing: make(chan struct{}, 1),
		campaigns: make(chan struct{}, 1), lagging: make(chan struct{}, 1),
		door: newDoor(cfg.Mesh), batches: make(chan *proposal), slots: make(chan struct{}, maxBatchesUnderWay), ballots: make(chan uint64, 1),
		requests: make(chan raft.RPC), screening: make(chan struct{}, 1), saved: readMark(cfg.DataDir), runID: rand.Uint64() | 1, began: time.Now(),
	}
	c.leader.events, c.leader.deposed = make(chan raft.Observation, 1), make(chan struct{}, 1)
	c.ctx, c.cancel = context.WithCancel(context.Background())
	if err := c.open(); err != nil {
		c.cancel()
		return nil, err
	}
	c.leader.watch(c.raft)
	c.serveAPI()
	c.run(func() { c.forwardRequests(c.trans.Consumer()) })
	c.run(c.saveMarks)
	c.run(c.keepComparing)
	c.run(c.gather)
	c.run(c.followLeadership)
	c.run(c.awaitVotes)
	c.run(c.guard)
	c.run(c.watchReplay)
	c.run(c.watchDisk)
	c.run(c.watchSpace)
	c.run(c.readAhead)
	c.run(c.compact)
	c.run(c.keepStanding)
	c.run(c.followMembership)
	c.run(c.keepFence)
	c.run(c.awaitOutdated)
	c.run(c.refuseOldPeers)
	if c.elections.asking.Load() {
		c.run(c.askOthers)
	}
	c.run(func() { c.WhileLeading(c.ctx, c.reconcile) })
	if !c.founding.took.Load() {
		c.run(c.found)
	}
	if cfg.Init != nil {
		c.run(c.initialise)
	}
	return c, nil
}

func (c *Controller) run(fn func()) {
	c.wg.Add(1)
	go func() {
		defer c.wg.Done()
		fn()
	}()
}

func checkMembers(node string, members []Member) ([]Member, error) {
	if n := len(members); n != 1 && n != 3 && n != 5 {
		return nil, fmt.Errorf("the cluster has %d controllers; it must have 1, 3 or 5", n)
	}
	sorted := slices.Clone(members)
	slices.SortFunc(sorted, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	addrs := make(map[string]string)
	self := false
	for i, m := range sorted {
		if m.Name == "" || i > 0 && sorted[i-1].Name == m.Name {
			return nil, fmt.Errorf("controller name %q is empty or given twice", m.Name)
		}
		if _, _, err := net.SplitHostPort(m.Addr); err != nil {
			return nil, fmt.Errorf("address %q of controller %s is not host:port", m.Addr, m.Name)
		}
		if other, ok := addrs[m.Addr]; ok {
			return nil, fmt.Errorf("controllers %s and %s have the same address %s", other, m.Name, m.Addr)
		}
		addrs[m.Addr] = m.Name
		self = self || m.Name == node
	}
	if !self {
		return nil, fmt.Errorf("node %s is not one of the controllers", node)
	}
	return sorted, nil
}

// open opens the log and starts Raft.
func (c *Controller) open() (err error) {
	if c.store, err = makeLog(c.cfg.DataDir); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.store.Close())
		}
	}()
	c.beats = newBeats(time.Now()) // the log is locked: no process before this one follows anybody
	logger := raftLogger(c.log)
	snapshots, err := openSnapshots(c.cfg.DataDir, c.log)
	if err != nil {
		return fmt.Errorf("open snapshots in %s: %w", c.cfg.DataDir, err)
	}
	c.snapshots = snapshots
	var logs raft.LogStore = summed{c.store}
	if c.cfg.logStore != nil {
		logs = c.cfg.logStore(logs)
	}
	var votes raft.StableStore = c.store
	if c.cfg.voteStore != nil {
		votes = c.cfg.voteStore(votes)
	}
	c.disk = newDisk(c.ctx, logs, votes)
	c.disk.machine, c.disk.dir = c.cfg.Machine, c.cfg.DataDir
	logs, err = raft.NewLogCache(512, c.disk)
	if err != nil {
		return fmt.Errorf("open log: %w", err)
	}
	own, err := readOwner(c.cfg.DataDir)
	if err != nil {
		return err
	}
	c.elections.held = own.CatchingUp
	_, paired := c.activePeer()
	c.elections.asking.Store(paired || !own.Waiting && c.size() > 1 && !c.cfg.Restarted)
	c.founding.fenced.Store(&own.Fenced)
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(c.cfg.Node)
	conf.HeartbeatTimeout, conf.ElectionTimeout = c.followerTimeout(), c.followerTimeout()
	conf.LeaderLeaseTimeout, conf.CommitTimeout = c.cfg.electionTimeout, commitTimeout
	conf.Logger, conf.NoLegacyTelemetry = logger, true

	streams := c.newStreams()
	transport := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		ServerAddressProvider: streams, Logger: logger, Stream: streams, MaxPool: pooledStreams, Timeout: rpcTimeout,
	})
	// Without it, raft would quietly do without pre-vote, and a member that
	// comes back would depose the leader.
	var _ raft.WithPreVote = (*patient)(nil)
	defer func() {
		if err != nil {
			err = errors.Join(err, transport.Close())
		}
	}()
	exists, err := raft.HasExistingState(logs, c.disk, snapshots)
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	if !exists && c.size() == 1 {
		if c.cfg.Begun {
			return fmt.Errorf("%s is empty, but the cluster is already bootstrapped, and no other controller has its state: restore a backup, or remove the file pki/begun in node.data_dir to start empty; if nodes were added since, copy members.json from one of them instead", filepath.Join(c.cfg.DataDir, "raft.db"))
		}
		if err := raft.BootstrapCluster(conf, logs, votes, snapshots, transport, c.configuration()); err != nil {
			return fmt.Errorf("bootstrap log: %w", err)
		}
		exists = true
	}
	if exists {
		if err := c.settle(own.History); err != nil {
			return err
		}
		c.takePart()
	}
	c.trans, c.disk.patient = transport, true
	p := newPatient(c, transport)
	if c.raft, err = raft.NewRaft(conf, c.local, logs, c.disk, snapshots, p); err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	return nil
}

// configuration is the same on every member.
func (c *Controller) configuration() raft.Configuration {
	var conf raft.Configuration
	for _, m := range c.members() {
		conf.Servers = append(conf.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(m.Name), Address: raft.ServerAddress(m.Addr)})
	}
	return conf
}

func (c *Controller) member(name string) (state.Member, bool) { return c.known.Get().Member(name) }

// State returns the local copy, which may be behind the leader's by the time
// that a message takes, and, on a member that is cut off, by any time.
func (c *Controller) State() *state.State { return c.local.current() }

// Wait returns the local copy once ok holds for it.
func (c *Controller) Wait(ctx context.Context, ok func(*state.State) bool) (*state.State, error) {
	ctx, cancel := c.bound(ctx)
	defer cancel()
	s, err := c.local.wait(ctx, ok)
	if err != nil {
		return nil, fmt.Errorf("wait for cluster state: %w", c.reason(err))
	}
	return s, nil
}

// Follow sends what follows a position in the history, every batch in order, until
// ctx ends, send fails or the controller is closed, and returns why. Where that
// is not known here any more it begins with a snapshot of the local copy. A send
// that is too slow is not waited for: it gets a new snapshot instead of the
// batches it missed. From the zero position it waits first: see awaitReplay.
func (c *Controller) Follow(ctx context.Context, at state.Position, send func(state.Update) error) error {
	ctx, cancel := c.bound(ctx)
	defer cancel()
	if at.Index == 0 {
		c.awaitReplay(ctx)
	}
	return fmt.Errorf("follow cluster state: %w", c.reason(c.local.follow(ctx, at, send)))
}

// bound ends ctx with the controller.
func (c *Controller) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.ctx, cancel)
	return ctx, func() { stop(); cancel() }
}

// reason tells a context that ended with the controller from one that ended by itself.
func (c *Controller) reason(err error) error {
	if c.ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return ErrClosed
	}
	return err
}

// Close leaves the cluster without handing leadership over; call
// TransferLeadership before to spare it an election. Calls that are under way
// end with ErrClosed.
func (c *Controller) Close() error {
	c.once.Do(func() {
		c.cancel()
		c.err = c.shutdown()
	})
	return c.err
}

func (c *Controller) shutdown() error {
	_ = c.server.Close()
	c.client.CloseIdleConnections()
	c.urgent.CloseIdleConnections()
	c.leader.stop(c.raft)
	done := make(chan error, 1)
	go func() { done <- c.raft.Shutdown().Error() }()
	select {
	case err := <-done:
		if err != nil {
			return fmt.Errorf("close controller: %w", err)
		}
	case <-time.After(closeTimeout):
		// A hanging disk; closing the store under raft's hands would hang too.
		return fmt.Errorf("close controller: raft does not stop within %v", closeTimeout)
	}
	c.trans.CloseStreams()
	c.wg.Wait()
	if err := c.store.Close(); err != nil {
		return fmt.Errorf("close controller: %w", err)
	}
	return nil
}
