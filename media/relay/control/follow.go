package control

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/media/relay/session"
)

const (
	reportInterval = time.Second            // also the wait of a poll while there are sessions
	idleWait       = 5 * time.Second        // the wait of a poll without sessions
	rebindInterval = 100 * time.Millisecond // while a session's port is in use
	bindTimeout    = 5 * time.Second        // after which such a session is in Poll.Unbound
	replyTimeout   = 2 * time.Second        // beyond the wait
	scanInterval   = time.Minute            // of the ports in use
	minRetry       = 10 * time.Millisecond
	maxRetry       = 250 * time.Millisecond
)

// Gateway is the part of relay.Gateway that Run uses.
type Gateway interface {
	Put(session.Session) error
	Delete(id string) (session.Report, bool)
	Report(id string) (session.Report, bool)
	KeepAlive(id string)
	Changes() []session.Report
	Keyed() <-chan struct{}
	Stored(id string, resume []byte)
	CodecsDown() bool
	HasAMR() bool
	CountRefusals(session.Refusals)
}

// Config connects Run with its front process.
type Config struct {
	Node    string
	Gateway Gateway
	State   func() *state.State
	// Wait returns the first state for which ok holds.
	Wait  func(ctx context.Context, ok func(*state.State) bool) (*state.State, error)
	Query role.Sender
	Bound func() []netip.AddrPort // see BoundPorts
	Log   *slog.Logger
}

// assignment is what a node follows. A change interrupts the polls, which may be waiting
// for a dead worker.
type assignment struct {
	epochs    map[source]uint64
	low, high int
}

func assignmentOf(st *state.State, node string) assignment {
	a := assignment{epochs: map[source]uint64{}}
	a.low, a.high = st.MediaPorts()
	for g := range st.Groups() {
		if g.Kind == state.PCSCF && st.Holder(st.HomeNode(g.ID)) == node {
			a.epochs[source{group: g.ID}] = g.Epoch
		}
	}
	a.addGuests(st)
	return a
}

// Run follows the ALGs at the service addresses that the node holds, until ctx ends.
func Run(ctx context.Context, cfg Config) {
	followers := map[source]*follower{}
	shared := &resumeStates{gateway: cfg.Gateway, latest: map[string]resumeState{}}
	used := new(usage)
	for st := cfg.State(); st != nil && ctx.Err() == nil; {
		current := assignmentOf(st, cfg.Node)
		for g, f := range followers {
			if _, held := current.epochs[g]; !held {
				f.apply(Update{Full: true})
				delete(followers, g)
			}
		}
		polls, cancel := context.WithCancel(ctx)
		var wg sync.WaitGroup
		for g := range current.epochs {
			f := followers[g]
			if f == nil {
				f = &follower{Config: cfg, id: rand.Uint64() | 1, source: g, usage: used, resume: shared, sessions: map[string]*installed{}, unbound: map[string]time.Time{}}
				followers[g] = f
			}
			wg.Go(func() { f.run(polls) })
		}
		st, _ = cfg.Wait(ctx, func(st *state.State) bool { // fails only when the process ends
			next := assignmentOf(st, cfg.Node)
			return next.low != current.low || next.high != current.high || !maps.Equal(next.epochs, current.epochs)
		})
		cancel()
		wg.Wait()
	}
}

// resumeStates holds the gateway's changes for the followers of all groups.
type resumeStates struct {
	gateway Gateway
	mu      sync.Mutex
	latest  map[string]resumeState
}

type resumeState struct {
	data    []byte
	version int
	keys    []session.Key
}

type installed struct {
	session.Session
	sent, acknowledged int           // versions of the resume state
	keys               []session.Key // that came with the one that was sent
}

// follower mirrors the sessions of one ALG at one address.
type follower struct {
	Config
	source
	usage    *usage
	resume   *resumeStates
	position Position
	refused  session.Refusals // at position
	sessions map[string]*installed
	unbound  map[string]time.Time // since when the sockets of a session cannot be opened

	id, polls         uint64
	urgent            bool            // SRTP may be waiting for a resume state to be stored
	keyed             <-chan struct{} // of the gateway, from before the last poll
	reported, scanned time.Time
	unsent            *[]uint16 // the scan of a poll that failed
	active            time.Time // of the start, or the last poll with sessions
}

func (f *follower) run(ctx context.Context) {
	f.scanned, f.active = time.Time{}, time.Now()
	for pause := minRetry; ctx.Err() == nil; {
		if f.exchange(ctx) == nil {
			pause = minRetry
			continue
		}
		select { // no worker serves the group, which has its own alarm
		case <-ctx.Done():
		case <-time.After(pause):
		}
		pause = min(pause+minRetry, maxRetry)
	}
}

func (f *follower) exchange(ctx context.Context) error {
	keyed := f.Gateway.Keyed()
	f.urgent, f.keyed = f.urgent || f.keyed != nil && keyed != f.keyed, keyed
	poll := f.nextPoll(time.Now())
	ctx, cancel := context.WithTimeout(ctx, poll.Wait+replyTimeout)
	defer cancel()
	stop := func() {}
	if poll.Wait > 0 && len(f.sessions) > 0 {
		stop = f.interruptForKeys(keyed, cancel)
	}
	update, err := role.AskOnce(ctx, f.Query.To(f.group), PollQuery, poll)
	stop()
	if err != nil && poll.Scanned {
		f.unsent = &poll.Busy // a host lends no port before it has a scan
	}
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return nil // the next poll takes the keys, without a pause
	}
	if err != nil {
		return err
	}
	f.urgent = len(update.Unstored) > 0
	for _, id := range update.Unstored {
		delete(poll.Resume, id)
	}
	for id, resume := range poll.Resume {
		f.sessions[id].acknowledged = f.sessions[id].sent
		f.Gateway.Stored(id, resume)
	}
	f.countRefusals(update)
	f.apply(update)
	return nil
}

// countRefusals leaves out those of the first update, which were another gateway's.
func (f *follower) countRefusals(u Update) {
	if u.Instance != f.position.Instance {
		f.refused = session.Refusals{}
	}
	if f.position.Instance != 0 && u.Refused != f.refused {
		f.Gateway.CountRefusals(session.Refusals{CPU: u.Refused.CPU - f.refused.CPU, CodecProcess: u.Refused.CodecProcess - f.refused.CodecProcess})
	}
	f.refused = u.Refused
}

func (f *follower) nextPoll(now time.Time) Poll {
	f.polls++
	p := Poll{Position: f.position, Node: f.Node, Gateway: f.id, Number: f.polls, Wait: f.nextIdleWait(), CodecsDown: f.Gateway.CodecsDown(), AMR: f.Gateway.HasAMR()}
	p.Host, p.Others = f.host, int(f.usage.sessions.Load())-len(f.sessions)
	if now.Sub(f.scanned) >= scanInterval && f.position.Instance != 0 && !f.urgent { // the sound comes first
		f.scanned, p.Scanned, p.Busy = now, true, f.busyPorts()
	} else if f.unsent != nil {
		p.Scanned, p.Busy = true, *f.unsent
	}
	f.unsent = nil
	if len(f.sessions) == 0 {
		return p
	}
	if f.active = now; now.Sub(f.reported) >= reportInterval {
		f.reported, p.Resume = now, f.unacknowledged()
		for id := range f.sessions {
			f.Gateway.KeepAlive(id)
			if r, ok := f.Gateway.Report(id); ok {
				p.Reports = append(p.Reports, r)
			}
		}
	} else if f.urgent {
		p.Resume = f.unacknowledged()
	}
	if p.Wait = reportInterval - now.Sub(f.reported); len(f.unbound) > 0 {
		p.Wait, p.Unbound = rebindInterval, f.withoutSockets(now)
	}
	if len(p.Resume) > 0 {
		p.Wait, p.Handovers = 0, map[string]int{} // the reply tells that they are stored
		p.Keys = map[string][]session.Key{}
	}
	for id := range p.Resume {
		p.Handovers[id] = f.sessions[id].Handovers
		if keys := f.sessions[id].keys; keys != nil {
			p.Keys[id] = keys
		}
	}
	return p
}

// withoutSockets returns Poll.Unbound. A session whose update has failed still runs as it was.
func (f *follower) withoutSockets(now time.Time) (ids []string) {
	for id, since := range f.unbound {
		if _, runs := f.Gateway.Report(id); !runs && now.Sub(since) >= bindTimeout {
			ids = append(ids, id)
		}
	}
	return ids
}

// unacknowledged returns the resume states that the ALG may lack.
func (f *follower) unacknowledged() map[string][]byte {
	r := f.resume
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, change := range r.gateway.Changes() {
		r.latest[change.ID] = resumeState{change.Resume, r.latest[change.ID].version + 1, change.Keys}
	}
	states := map[string][]byte{}
	for id, s := range f.sessions {
		if latest := r.latest[id]; latest.version != s.acknowledged {
			states[id], s.sent, s.keys = latest.data, latest.version, latest.keys
		}
	}
	return states
}

// busyPorts lists the ports of the range that another group or program has bound.
func (f *follower) busyPorts() (busy []uint16) {
	own := map[uint16]bool{}
	for id, s := range f.sessions {
		_, unbound := f.unbound[id]
		for _, stream := range s.Streams {
			for _, port := range []uint16{stream.Access.Local.Port(), stream.Core.Local.Port()} {
				own[port], own[port+1] = !unbound, !unbound
			}
		}
	}
	st := f.State()
	low, high := st.MediaPorts()
	home, _ := st.Node(st.HomeNode(cmp.Or(f.host, f.group)))
	for _, at := range f.bound() {
		a, port := at.Addr(), at.Port()
		if int(port) >= low && int(port) <= high && !own[port] && (a.IsUnspecified() || a == home.Service || a == home.Service6) {
			busy = append(busy, port)
		}
	}
	return busy
}

func (f *follower) apply(u Update) {
	defer func(before int) { f.usage.sessions.Add(int64(len(f.sessions) - before)) }(len(f.sessions))
	if f.position = u.Position; u.Full {
		gone := maps.Clone(f.sessions)
		for _, s := range u.Put {
			delete(gone, s.ID)
		}
		u.Delete, f.scanned, f.active = slices.Collect(maps.Keys(gone)), time.Time{}, time.Now()
	}
	for _, s := range u.Put {
		if old := f.sessions[s.ID]; old != nil && s.Handovers > old.Handovers { // another gateway has had it since
			u.Delete = append(u.Delete, s.ID)
		}
	}
	for _, id := range u.Delete {
		f.Gateway.Delete(id)
		delete(f.sessions, id)
		delete(f.unbound, id)
		f.resume.mu.Lock()
		delete(f.resume.latest, id)
		f.resume.mu.Unlock()
	}
	for _, s := range u.Put {
		f.sessions[s.ID] = &installed{Session: s} // its resume state is sent again
		f.put(s)
	}
	for id := range f.unbound {
		f.put(f.sessions[id].Session)
	}
}

func (f *follower) put(s session.Session) {
	err := f.Gateway.Put(s)
	f.urgent = f.urgent || err == nil && len(s.Resume) > 0
	_, known := f.unbound[s.ID]
	if err != nil && !known {
		callID, _ := CallOf(s.ID)
		f.Log.Warn("relay the media of a call", "call", callID, "err", err)
	}
	if err == nil || errors.Is(err, session.ErrInvalid) {
		delete(f.unbound, s.ID)
	} else if !known {
		f.unbound[s.ID], f.scanned = time.Now(), time.Time{}
	}
}
