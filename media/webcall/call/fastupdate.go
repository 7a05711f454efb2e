package call

import (
	"bytes"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// The request for a key frame by INFO (RFC 5168).
const (
	mediaControlType = "application/media_control+xml"
	fastUpdateBody   = `<?xml version="1.0" encoding="utf-8"?>` + "\r\n" +
		"<media_control><vc_primitive><to_encoder><picture_fast_update/></to_encoder></vc_primitive></media_control>\r\n"
)

// RequestKeyFrame asks the agent's phone for a key frame, unless it has yet to answer the last
// request, or does not support it.
func (c *Call) RequestKeyFrame() {
	l := c.Leg
	if c.State != Established || l.noFastUpdate {
		return
	}
	l.noFastUpdate = true
	l.session.Send("INFO", func(m *sipmsg.Message) { m.SetBody(mediaControlType, []byte(fastUpdateBody)) }, func(r dialog.Response) {
		switch r.Status() {
		case 405, 415, 488, 501:
		default:
			l.noFastUpdate = false
		}
	})
}

// receiveFastUpdate passes an INFO that asks for a key frame to the page.
func (c *Call) receiveFastUpdate(info *sipmsg.Message) {
	if dialog.ContentType(info) == mediaControlType && bytes.Contains(info.Body(), []byte("picture_fast_update")) {
		c.media.RequestKeyFrame()
	}
}
