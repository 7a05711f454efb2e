//go:build !race || soak

package branches

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

// The relay is not simulated, so these tests read the SDP. Package phones listens to the audio.

// addSpokes starts ordinary nodes that reach only the first branch.
func (f *firm) addSpokes(n int) (spokes []*branch) {
	for range n {
		b := &branch{firm: f, number: len(f.branches) + 1, ordinary: true, dir: f.TempDir()}
		b.host = f.net.AddHost(b.address())
		b.lan = machine.Machine{Virtual: b.host.Start("phones")}
		f.separate(b, f.branches[1:]...)
		f.branches, spokes = append(f.branches, b), append(spokes, b)
	}
	f.must(concurrently(spokes, func(b *branch) error { b.start(); return nil }))
	return spokes
}

func (f *firm) separate(a *branch, others ...*branch) {
	for _, b := range others {
		f.net.Cut(a.host, b.host)
		f.net.Cut(b.host, a.host)
	}
}

// sentToPhones returns the messages of a call that a PN has sent to its phones.
func (b *branch) sentToPhones(at *branch, callID string) (all []string) {
	b.Helper()
	trace, err := at.Reports.Trace(b.Context(), api.TraceQuery{CallID: callID, Limit: 500})
	b.must(err)
	for _, m := range trace.Messages {
		if m.From.Worker == b.peer() && m.To.Worker == "" {
			all = append(all, m.Raw)
		}
	}
	return all
}

//test:long
func TestSpokesOfALargeRingTalkThroughTheirHub(t *testing.T) {
	simulate(t, 1, 0, 0, func(f *firm) {
		f.addSpokes(65)
		hub, spokes := f.branches[0], f.addSpokes(2)
		c := f.connect(spokes[0].newPhone("alice", phone.Answer, nil), spokes[1].newPhone("bob", phone.Answer, nil))
		f.must(c.Hold(f.Context()))
		r := c.hangUp()
		for _, b := range spokes {
			sent := strings.Join(b.sentToPhones(hub, r.CallID), "")
			if n := strings.Count(sent, "\nc="); n < 2 || n != strings.Count(sent, fmt.Sprint("\nc=IN IP4 ", hub.address())) {
				f.Errorf("%v gives its phone another address than the hub's:\n%s", b, sent)
			}
		}
	})
}

func TestACallWithoutAMediaPathIsRefusedOrGoesToTheMailbox(t *testing.T) {
	simulate(t, 2, 2, 1, func(f *firm) {
		east, west := f.branches[2], f.branches[3] // each is the spoke of another hub
		f.separate(east, west, f.branches[1])
		f.separate(west, f.branches[0])
		time.Sleep(30 * time.Second)
		caller, callee := east.desks[0], west.desks[0]
		r, _ := caller.Call(f.Context(), callee.uri(), phone.CallOptions{Hold: time.Second}) // the Result has the error
		warning := fmt.Sprintf(`Warning: 399 %s "no media path between the PNs %s and %s; let`, domain, west.peer(), east.peer())
		if sent := east.sentToPhones(east, r.CallID); r.Status != 480 || !slices.ContainsFunc(sent, func(m string) bool { return strings.Contains(m, warning) }) {
			f.Fatalf("got %d, want 480 with %s:\n%s", r.Status, warning, sent)
		}
		if r, _ = caller.Call(f.Context(), callee.uri(), phone.CallOptions{CancelAfter: time.Second}); r.Status != 487 {
			f.Errorf("a call that is cancelled while it waits gets %d", r.Status)
		}
		_, err := f.branches[0].voicemail().SetMailbox(f.Context(), callee.user, api.MailboxChange{Greeting: wav.Encode(ivrtest.Tone(600, 2*time.Second))})
		f.must(err)
		f.hears(caller, callee.uri(), 600, time.Second)
	})
}

func TestAnINVITEWithoutTheRightPasswordStoresNothing(t *testing.T) {
	simulate(t, 1, 1, 1, func(f *firm) {
		b := f.branches[1]
		time.Sleep(30 * time.Second)
		before := b.journalSize()
		for _, user := range []string{"stranger", b.desks[0].user} {
			p, err := phone.New(phone.Config{
				Machine: b.lan, AOR: "sip:" + user + "@" + domain, Password: "wrong", Domain: domain,
				Proxy: netip.AddrPortFrom(b.address(), 5060), LocalIP: b.address(), Ordinary: true,
			})
			f.must(err)
			f.Cleanup(p.Close)
			if r, err := p.Call(f.Context(), b.desks[0].uri(), phone.CallOptions{}); r.Status != 403 {
				f.Fatalf("%s gets %d, %v", user, r.Status, err)
			}
		}
		time.Sleep(time.Second)
		if grown := b.journalSize() - before; grown != 0 {
			f.Errorf("the journal has grown by %d bytes", grown)
		}
	})
}
