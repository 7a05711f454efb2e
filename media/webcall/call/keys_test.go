package call

import (
	"strings"
	"testing"

	"bellwether/cscf/report/cdr"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/webcall/protocol"
)

const keypad = "*2#19ABCD0"

// press returns the keys of keypad that reach the SIP side. It wants an Error for each other one.
func (w *world) press() (passed string) {
	w.Helper()
	w.media.queued = ""
	for _, key := range []byte(keypad) {
		w.seen = nil
		w.send(protocol.Message{Type: protocol.DTMF, Digit: key})
		switch {
		case strings.HasSuffix(w.media.queued, string(key)):
			w.want()
		case len(w.seen) == 1 && w.seen[0] == "INFO alice":
			w.respond("INFO", alice, 200, "")
		default:
			w.want("page Error 403")
			continue
		}
		passed += string(key)
	}
	return passed
}

func TestAVisitorsKeysStartNoFeatureOfAPBX(t *testing.T) {
	const digits = "2190"
	for _, tt := range []struct {
		name        string
		params      Params
		progress    int // before the 200; 183: there is none
		named       bool
		host, actor string
		want        string
	}{
		{name: "a person", progress: 180, want: digits},
		{name: "a menu or a queue, which may have bridged the call since", named: true, want: digits},
		{name: "a PBX that says nothing", want: digits},
		{name: "a PBX that says that it is a menu", actor: cdr.AttendantActor, want: digits},
		{name: "early media, whose keys may arrive after the answer", progress: 183, want: digits},
		{name: "a user of the cluster, who may be a PBX", params: Params{Cluster: true}, progress: 180, want: digits},
		{name: "a menu of the cluster", params: Params{Cluster: true}, host: ivr.Host, actor: cdr.AttendantActor, want: keypad},
		{name: "a room of the cluster", params: Params{Cluster: true}, host: ivr.Host, want: keypad},
		{name: "a group that allows all keys", params: Params{AllKeys: true}, progress: 180, want: keypad},
	} {
		for way, events := range map[string]bool{"events": true, "INFO": false} {
			t.Run(tt.name+", by "+way, func(t *testing.T) {
				w := startWith(t, tt.params)
				w.host, w.actor, w.media.events = tt.host, tt.actor, events
				w.assign(alice)
				switch tt.progress {
				case 180:
					w.respond("INVITE", alice, 180, "")
				case 183:
					w.respond("INVITE", alice, 183, "alice")
				}
				if tt.progress != 183 {
					var headers []string
					if tt.named {
						headers = []string{"P-Asserted-Identity: Sales <" + alice + ">"}
					}
					w.respond("INVITE", alice, 200, "alice", headers...)
					w.send(protocol.Message{Type: protocol.ACK})
				}
				if got := w.press(); got != tt.want {
					t.Errorf("got %q, want %q", got, tt.want)
				}
				if tt.progress == 183 {
					return
				}
				w = w.failOver()
				w.host, w.actor, w.media.events = tt.host, tt.actor, events
				w.call.Resume(protocol.Message{SDP: "page", Audio: true})
				w.respond("INVITE", alice, 200, "alice")
				if got := w.press(); got != tt.want {
					t.Errorf("after a failover: got %q, want %q", got, tt.want)
				}
			})
		}
	}
}

func TestKeysForTheClustersMenuDoNotFollowItsTransfer(t *testing.T) {
	w := startWith(t, Params{Cluster: true})
	w.host, w.actor, w.media.events = ivr.Host, cdr.AttendantActor, true
	w.assign(alice)
	w.respond("INVITE", alice, 200, "alice")
	w.send(protocol.Message{Type: protocol.ACK})
	w.press()
	w.request("REFER", "", "Refer-To: <"+bob+">")
	if w.media.queued != "" {
		t.Errorf("the keys %q wait for the target", w.media.queued)
	}
	ringing := w.press()
	w.host, w.actor = "", ""
	w.respond("INVITE", bob, 200, "bob")
	if answered := w.press(); strings.ContainsAny(ringing+answered, "*#") {
		t.Errorf("%q pass while the target rings, and %q after its answer", ringing, answered)
	}
}
