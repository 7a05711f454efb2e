// Package calls is what a PN knows of the calls of its own phones and trunks: their halves, busy
// lamps and records. It probes a phone whose BYE may be lost, and ends calls for an operator.
//
// Invariant: the halves change only under the PN's SIP lock. A method that takes a message, a half
// or a dialog is called with that lock held; the others take it.
//
// Failure mode: a PN has no standby. Its answered calls are in its journal, and survive a restart.
package calls

import (
	"context"
	"log/slog"
	"sync"

	"bellwether/cscf/alg"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/report/charging"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
	"bellwether/ha/chord"
)

// Config has the parts of a PN that Calls uses.
type Config struct {
	Self      chord.Peer
	Peers     *peers.Peers
	Directory *directory.Directory
	Records   *Records
	Sealer    *flowtoken.Sealer
	ALG       *alg.ALG
	Store     ha.Store        // the PN's journal
	Notifier  notifier.Config // how the lamps send
	Log       *slog.Logger

	Lock  *sync.Mutex            // the SIP lock
	Post  func(fn func())        // runs fn under it, without blocking
	Mixes func(room string) bool // by the PN's media server
	// Send has a request of a dialog routed like a party's own.
	Send func(m *sipmsg.Message, done func(status int))
	// ReleaseTrunkCalls ends calls over the PN's trunks, on both sides of the IBCF.
	ReleaseTrunkCalls func(release.Query) (release.Result, error)
}

// Calls are those with a party at one PN.
type Calls struct {
	Records   *Records
	Lamps     *notifier.Notifier
	Referrals charging.Referrals

	cfg    Config
	self   chord.Peer
	ctx    context.Context
	wg     *sync.WaitGroup
	peers  *peers.Peers
	dir    *directory.Directory
	sealer *flowtoken.Sealer
	alg    *alg.ALG

	sipMu  *sync.Mutex
	halves halves
	claims map[string]claim   // by room
	owed   map[string]owedBye // by dialog
	users  map[string]holder  // those whom this PN keeps; see watchCredentials
}

// Load reads what the journal has of calls and lamps, and has the other PNs' queries about them
// answered. The goroutines of Start join wg, and end with ctx.
func Load(ctx context.Context, wg *sync.WaitGroup, cfg Config) *Calls {
	cs := &Calls{
		Records: cfg.Records, cfg: cfg, self: cfg.Self, ctx: ctx, wg: wg, peers: cfg.Peers, dir: cfg.Directory, sealer: cfg.Sealer, alg: cfg.ALG, sipMu: cfg.Lock,
		claims: map[string]claim{}, owed: map[string]owedBye{}, users: map[string]holder{},
	}
	cs.loadLamps()
	cs.loadHalves()
	cs.dir.WatchRevocations(cs.Lamps.Update)
	cs.dir.WatchRevocations(cs.endTrunkCalls)
	cs.dir.WatchNetworks(cs.Lamps.Reject)
	cs.dir.WatchNetworks(cs.endOutside)
	peers.HandleAll(cs.peers, callsService, cs.answerCalls)
	peers.HandleAll(cs.peers, endingService, cs.answerEnding)
	peers.HandleAll(cs.peers, hangUpService, cs.answerHangUp)
	peers.HandleAll(cs.peers, replaceService, cs.answerReplace)
	peers.HandleAll(cs.peers, busyService, cs.answerBusy)
	peers.HandleAll(cs.peers, roomService, cs.answerRoom)
	return cs
}

// Start waits for no other PN.
func (cs *Calls) Start() {
	cs.startLamps()
	cs.Records.start()
	cs.watchCredentials()
	cs.wg.Go(cs.sweepHalves)
}
