package pn

import (
	"crypto/rand"
	"fmt"

	"bellwether/cscf/pn/audio"
	"bellwether/cscf/pn/calls"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/media/mediaserver/kv"
)

// load makes the parts of a PN, with what its journal has of them.
func (p *PN) load() error {
	cfg := p.cfg
	st, err := initialState(cfg)
	if err != nil {
		return err
	}
	p.Peers = peers.New(p.ctx, &p.wg, p.self, p.answer)
	p.Directory = directory.New(p.ctx, p.Peers, directory.Config{
		Home: cfg.Home, Self: p.self, SIP: cfg.reached(), State: st, BesideCluster: cfg.besideCluster(), Log: cfg.Log,
		Written: func(key string, records []kv.Record) {
			p.events.mailboxChanged(key, records)
			p.Audio.Mailer.Written(records)
			p.Audio.Sweeper.Written(key, records)
		},
	})
	p.auth = newAuthenticator(cfg.Home.Domain, p.Directory)
	p.Trunks = Trunks{ctx: p.ctx, peers: p.Peers, dir: p.Directory}
	p.Audio = audio.New(p.ctx, &p.wg, p.Peers, p.Directory, audio.Config{Self: p.self, Dir: cfg.AudioDir, Machine: cfg.Machine, Log: cfg.Log})
	p.Directory.Audio = p.Audio.Store
	p.sockets, err = p.listen()
	if err != nil {
		return err
	}
	p.loadRelay()
	p.media, err = p.startMedia()
	if err != nil {
		p.sockets.Close()
		return fmt.Errorf("start the media server: %w", err)
	}
	p.events = newUserEvents(p.ctx, p.Directory, p.Peers, p.notifierConfig())
	p.Calls = p.loadCalls()
	p.loadReports()
	peers.HandleAll(p.Peers, pickupService, p.answerPickup)
	p.layer = transaction.New(transaction.Config{
		SentBy: func(to transaction.Peer) string {
			return p.sockets.AddressFor(to.Flow.Transport, to.Flow.Remote.Addr()).String()
		},
		Token: rand.Text()[:8], Secret: []byte(rand.Text()), Max: maxTransactions, Answered: p.answered,
		Registering: transaction.NewBudget(8192), Refusals: transaction.NewBudget(16384), Waiting: transaction.NewShares(64 << 20),
	}, env{p}, user{p})
	return nil
}

func (p *PN) listen() (*transport.Sockets, error) {
	cfg := p.cfg
	return transport.Listen(p.ctx, &p.wg, transport.Config{
		SIP: cfg.SIP, Public: cfg.Public, TLS: cfg.TLS, WSPort: cfg.WSPort, WSSPort: cfg.WSSPort, Machine: cfg.Machine, Log: cfg.Log,
		State: p.Directory.State, HasTrunkAt: p.Trunks.hasTrunkAt, DialsEmergency: p.dialsEmergency, Receive: p.fromSocket,
		Closed: func(f sipmsg.Flow) { p.post(func() { p.layer.Unreachable(transaction.Peer{Flow: f}) }) },
		TrunkClosed: func(f sipmsg.Flow) {
			p.post(func() { p.Trunks.layer.Unreachable(transaction.Peer{Flow: p.trunkFlow(f)}) })
		},
	})
}

func (p *PN) loadCalls() *calls.Calls {
	records := p.cfg.Records
	records.Self, records.Clock, records.Machine, records.Log = p.self, p.cfg.Ring.Clock, p.cfg.Machine, p.cfg.Log
	return calls.Load(p.ctx, &p.wg, calls.Config{
		Self: p.self, Peers: p.Peers, Directory: p.Directory, Records: calls.NewRecords(p.ctx, &p.wg, p.Peers, p.Directory, records),
		Sealer: p.sealer, ALG: p.alg, Store: p.cfg.Ring.Store, Notifier: p.notifierConfig(), Log: p.cfg.Log,
		Lock: &p.sipMu, Post: p.post, Mixes: p.media.Mixes,
		ReleaseTrunkCalls: func(q release.Query) (release.Result, error) { return p.Trunks.Release(q) },
		// It enters the PN as the requests of its media server do.
		Send: func(m *sipmsg.Message, done func(int)) {
			p.mediaLayer.Send(m, transaction.Peer{Flow: transport.MediaFlow}, done)
		},
	})
}
