package pn

import (
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
)

// Every PN has a media server for voicemail and attendants, whose store is the ring. A
// request goes to the server of its sender's PN, which the sender is known to reach.

// sdpFrom notes, for the media server, from where a message enters the ring.
func (p *PN) sdpFrom(m *sipmsg.Message, f sipmsg.Flow) {
	if !isMedia(f) {
		sdp.SetSource(m, f.Remote.Addr())
	}
}

// sdpTo keeps that note from a phone.
func (p *PN) sdpTo(m *sipmsg.Message, f sipmsg.Flow) {
	if !isMedia(f) {
		m.RemoveNamed(sdp.SourceHeader)
	}
}
