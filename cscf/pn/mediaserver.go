package pn

import (
	"crypto/rand"

	"bellwether/cscf/pn/transport"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/media/mediaserver"
	"bellwether/media/stream"
)

// mediaGroup has the media server's calls in the PN's journal, beside the ring's records.
const mediaGroup = 1

// startMedia starts a server that takes SIP from this PN alone. After a crash it continues its calls.
func (p *PN) startMedia() (*mediaserver.Server, error) {
	server, err := mediaserver.Start(mediaserver.Config{
		Domain: p.cfg.Home.Domain, RTP: p.cfg.SIP.Addr(), Public: p.cfg.Public,
		RTPLow: uint16(stream.RingMediaPorts.Low), RTPHigh: uint16(stream.RingMediaPorts.High), State: p.Directory.State, Options: p.Audio.MediaOptions,
		NextHop: func(*sipmsg.Message) (transaction.Peer, bool) {
			return transaction.Peer{Flow: transport.MediaFlow}, true
		},
		Store: p.Directory, Log: p.cfg.Log, Machine: p.cfg.Machine, Records: mediaserver.StoreRecords{Store: p.cfg.Ring.Store, Group: mediaGroup},
		Do: func(_ string, fn func(*transaction.Layer, error)) {
			if !p.Peers.Serving.Load() {
				fn(nil, role.ErrNotServing)
				return
			}
			p.post(func() { fn(p.mediaLayer, nil) })
		},
	})
	if err != nil {
		return nil, err
	}
	p.mediaLayer = transaction.New(transaction.Config{
		SentBy: func(transaction.Peer) string { return mediaserver.Host }, Token: rand.Text()[:8], Secret: p.cfg.Secret, Max: maxTransactions,
	}, mediaEnv{env{p}}, server)
	return server, nil
}

// mediaEnv is the transaction.Env of the media server.
type mediaEnv struct{ env }

func (e mediaEnv) Send(_ transaction.Peer, raw []byte) {
	e.overMediaFlow(e.layer, e.assertMediaServer(raw))
}

func (p *PN) overMediaFlow(to *transaction.Layer, raw []byte) {
	p.inMemory(to, transaction.Peer{Flow: transport.MediaFlow}, raw)
}
