package consensus

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/machine/cadence"

	"github.com/hashicorp/raft"
)

// longestPatience bounds how long entries for a member that is away are held
// back before they are tried all the same.
const longestPatience = 30 * time.Second

// beatEvery is how often a follower hears a heartbeat at most. Raft would send
// one each 15 to 30 ms, and another one whenever it is asked who leads. The node's
// other timers are multiples of it, and so need no wake-up of their own.
const beatEvery = 50 * time.Millisecond

// patient is a transport that holds entries back from a member that does not
// answer until its heartbeats get through again. Without it raft tries in vain,
// and waits twice as long after each failure, up to ten seconds: so long the
// member would be there again without hearing of anything new, and could not
// make up a majority.
type patient struct {
	*raft.NetworkTransport
	ctx  context.Context // ends with the controller
	cut  func(to string) bool
	mute *atomic.Bool // nothing leaves: see Controller.judgeDisk
	// staleTerm is told a term of this leader that a member has left.
	staleTerm func(term uint64)
	// beats is told of each heartbeat that is taken, here or by another member.
	beats *beats
	// heard is told the sender of each heartbeat that arrives.
	heard func(node string)
	// ballots is told of the term in which a vote is asked for, if it has room.
	ballots chan<- uint64
	quiet   *quiescence
	// suspend waits while the log of this leader ends at index.
	suspend func(term, index uint64)
	// campaign is called before each request for a pre-vote.
	campaign func()
	// postpones reports whether a heartbeat is kept from Raft, where it would wait for the disk.
	postpones func(*raft.AppendEntriesRequest) bool
	requests  chan raft.RPC // see Consumer

	mu   sync.Mutex
	away map[raft.ServerID]chan struct{} // closed when the member answers again
	beat map[raft.ServerID]time.Time     // the last heartbeat
}

func newPatient(c *Controller, t *raft.NetworkTransport) *patient {
	return &patient{
		postpones: c.postpones, staleTerm: c.staleTerm.Store, requests: c.requests,
		NetworkTransport: t, ctx: c.ctx, cut: c.cfg.cut, mute: &c.mute, beats: c.beats, ballots: c.ballots, quiet: &c.disk.quiet, suspend: c.suspend,
		heard: c.cfg.Mesh.Heartbeat, campaign: func() { offer(c.campaigns, struct{}{}) }, away: make(map[raft.ServerID]chan struct{}), beat: make(map[raft.ServerID]time.Time),
	}
}

// Consumer implements raft.Transport.
func (p *patient) Consumer() <-chan raft.RPC { return p.requests }

// AppendEntries implements raft.Transport.
func (p *patient) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if heartbeat(args) {
		p.pace(id)
		// TCP repeats a lost heartbeat only after the election timeout. Until then the
		// pipeline, which has a connection of its own, keeps up the contact.
		defer time.AfterFunc(time.Until(cadence.Next(time.Now(), beatEvery)), p.quiet.disturb).Stop()
	} else {
		p.wait(id)
	}
	err := p.reach(id)
	sent := time.Now()
	if err == nil {
		limitCommit(args)
		err = p.NetworkTransport.AppendEntries(id, target, args, resp)
	}
	if err == nil && resp.Success && heartbeat(args) {
		p.beats.took(id, args.Term, sent)
	}
	if err == nil && resp.Term > args.Term {
		p.staleTerm(args.Term)
	}
	p.note(id, err == nil)
	return err
}

// SetHeartbeatHandler implements raft.Transport.
func (p *patient) SetHeartbeatHandler(take func(raft.RPC)) {
	p.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if a, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
			p.beats.follow(a.Term, time.Now())
			p.heard(string(a.ID))
			if p.postpones(a) {
				rpc.Respond(nil, errDiskBusy)
				return
			}
		}
		take(rpc)
	})
}

var (
	errCut  = errors.New("cut off") // by a test
	errMute = errors.New("stepping down as leader")
)

func (p *patient) reach(id raft.ServerID) error {
	if p.mute.Load() {
		return errMute
	}
	if p.cut != nil && p.cut(string(id)) {
		return errCut
	}
	return nil
}

// AppendEntriesPipeline implements raft.Transport. Under a test that cuts
// connections every entry goes by itself.
func (p *patient) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	if p.cut != nil {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	pipeline, err := p.NetworkTransport.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	return &terse{AppendPipeline: pipeline, mute: p.mute, suspend: p.suspend, quiet: p.quiet}, nil
}

// nothingNew is how often a follower is told what it knows, unless replication is
// suspended: see quiescence.
const nothingNew = 100 * time.Millisecond

// terse is a pipeline that mostly leaves out what says nothing. Raft sends an
// empty request each commitTimeout, so that followers learn soon what is
// committed; while nothing is, that would be half of what an idle cluster does.
type terse struct {
	raft.AppendPipeline
	mute    *atomic.Bool
	suspend func(term, index uint64)
	quiet   *quiescence
	commit  uint64    // that the follower was told of
	sent    time.Time // when it was told anything
}

// AppendEntries implements raft.AppendPipeline. For what it leaves out there is
// no future, which raft does not look at, and nothing comes from Consumer.
func (t *terse) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if t.mute.Load() {
		return nil, errMute
	}
	now := time.Now()
	// A leadership transfer asks again and again until the follower has caught up, and only
	// the wait for responses keeps that from spinning.
	if len(args.Entries) == 0 && args.LeaderCommitIndex == t.commit && now.Sub(t.sent) < nothingNew && !t.quiet.isHeld() {
		if t.commit == args.PrevLogEntry {
			t.suspend(args.Term, t.commit)
		}
		return nil, nil
	}
	t.commit, t.sent = args.LeaderCommitIndex, now
	// Raft stops reading responses at the first refusal, and its pipeline then blocks the
	// second request after that one until it is closed.
	defer time.AfterFunc(rpcTimeout, func() { _ = t.Close() }).Stop()
	limitCommit(args)
	return t.AppendPipeline.AppendEntries(args, resp)
}

// RequestVote implements raft.Transport.
func (p *patient) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if err := p.reach(id); err != nil {
		return err
	}
	select {
	case p.ballots <- args.Term:
	default:
	}
	return redial(func() error { return p.NetworkTransport.RequestVote(id, target, args, resp) })
}

// RequestPreVote implements raft.WithPreVote.
func (p *patient) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	p.campaign()
	if err := p.reach(id); err != nil {
		return err
	}
	return redial(func() error { return p.NetworkTransport.RequestPreVote(id, target, args, resp) })
}

// redial repeats a request that fails before its timeout. Raft asks only once in an election, on a
// pooled connection that has ended unnoticed if the member has restarted since its last use.
func redial(request func() error) error {
	sent := time.Now()
	err := request()
	if err != nil && time.Since(sent) < rpcTimeout {
		return request()
	}
	return err
}

// heartbeat knows a heartbeat as raft does.
func heartbeat(a *raft.AppendEntriesRequest) bool {
	return a.PrevLogEntry == 0 && a.PrevLogTerm == 0 && len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}

// pace waits until the next heartbeat is due. One goroutine sends them to a
// member, one after the other.
func (p *patient) pace(id raft.ServerID) {
	p.mu.Lock()
	early := time.Until(cadence.Next(p.beat[id], beatEvery))
	p.mu.Unlock()
	if early > 0 {
		select {
		case <-time.After(early):
		case <-p.ctx.Done():
		}
	}
	p.mu.Lock()
	p.beat[id] = time.Now()
	p.mu.Unlock()
}

func (p *patient) note(id raft.ServerID, answers bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	back, away := p.away[id]
	if !answers {
		p.quiet.disturb()
	}
	switch {
	case answers && away:
		close(back)
		delete(p.away, id)
	case !answers && !away:
		p.away[id] = make(chan struct{})
	}
}

func (p *patient) wait(id raft.ServerID) {
	p.mu.Lock()
	back, away := p.away[id]
	p.mu.Unlock()
	if !away {
		return
	}
	limit := time.NewTimer(longestPatience)
	defer limit.Stop()
	select {
	case <-back:
	case <-limit.C:
	case <-p.ctx.Done():
	}
}
