package call

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/ua/dialog"
)

const dtmfType = "application/dtmf-relay"

// receiveChat takes a MESSAGE or an INFO inside a dialog.
func (c *Call) receiveChat(l *leg, r dialog.Request) {
	switch {
	case l.awaitsKey() && r.Method() == "INFO":
		c.receiveInfo(r)
	case l != c.Leg || r.FromTag() != l.Dialog.RemoteTag:
		r.Reply(480)
	case r.Method() == "INFO":
		c.receiveInfo(r)
	default:
		c.inactivity.idle = 0
		c.Message(r)
	}
}

var dtmfRelay = regexp.MustCompile(`(?i)Signal\s*=\s*([0-9A-D*#])\s+(?:Duration\s*=\s*([0-9]{1,4}))?`)

func (c *Call) receiveInfo(r dialog.Request) {
	c.receiveFastUpdate(r.Message)
	if signal := dtmfRelay.FindStringSubmatch(string(r.Body()) + "\n"); signal != nil && dialog.ContentType(r.Message) == dtmfType {
		ms, _ := strconv.Atoi(signal[2])
		c.Key(strings.ToUpper(signal[1])[0], time.Duration(ms)*time.Millisecond)
	}
	r.Reply(200)
}
