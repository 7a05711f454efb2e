package pn

import (
	"context"

	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
)

const roomService = "room"

func (p *PN) answerRoom(number string) (bool, error) { return p.media.Mixes(number), nil }

// toRoom sends a call to the PN that mixes a room: its number may have got another owner since the
// conference began. This PN mixes an empty one.
func (p *PN) toRoom(j *job, m *sipmsg.Message, number string) {
	mixer := flowtoken.Token{PN: p.self, Transport: sipmsg.UDP}
	if p.media.Mixes(number) {
		p.toFlow(j, m, mixer)
		return
	}
	go func() {
		ctx, found := context.WithCancel(p.ctx)
		defer found()
		peers.AskAll(ctx, p.Peers, roomService, number, func(pn chord.Peer, mixes bool) {
			if mixes {
				mixer.PN = pn
				found()
			}
		})
		p.post(func() {
			if !j.r.Finished() {
				p.toFlow(j, m, mixer)
			}
		})
	}()
}
