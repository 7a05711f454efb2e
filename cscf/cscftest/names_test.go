package cscftest_test

import (
	"encoding/xml"
	"strings"
	"testing"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

const (
	awkwardName = `="A\" <b>, anonymous@ & c`
	claimsBoss  = `From: "Boss" <` + aliceAOR + `>;tag=claimed`
)

func (c *ims) rename(impi, name string) {
	c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
	c.Apply(state.Command{Rename: &state.Rename{IMPI: impi, Name: name}})
}

// displayName returns that of a header's first element, or "".
func displayName(m *sipmsg.Message, h sipmsg.Header) string {
	for element := range m.Elements(h) {
		a, _ := sipmsg.ParseNameAddr(element)
		return a.Display
	}
	return ""
}

func wantName(t *testing.T, m *sipmsg.Message, h sipmsg.Header, name string) {
	t.Helper()
	if got := displayName(m, h); got != name {
		t.Errorf("got the name %q, want %q in:\n%s", got, name, m.Bytes())
	}
}

func TestAPhoneIsShownTheCallersName(t *testing.T) {
	withholds := state.MMTel{IMPI: "alice", Withhold: true}.Put()
	for _, tt := range []struct {
		name, stored, dials, header, from, asserted string
		set                                         []state.Command
	}{
		{name: "without one the phone's own", dials: "bob", from: "Boss"},
		{name: "it wins, and stays text", stored: awkwardName, dials: "bob", from: awkwardName, asserted: awkwardName},
		{name: "after that of a group", stored: "Anna", dials: "60", from: "Sales: Anna", asserted: "Sales: Anna", set: []state.Command{ringGroup("60", state.RingAll, "", "bob")}},
		{name: "after a forwarding", stored: "Anna", dials: "carol", from: "Anna", asserted: "Anna", set: []state.Command{state.MMTel{IMPI: "carol", ForwardAlways: "bob"}.Put()}},
		{name: "none with Privacy", stored: "Anna", dials: "bob", header: "Privacy: id"},
		{name: "none with an anonymous From", stored: "Anna", dials: "bob", header: `From: "Anonymous" <sip:anonymous@anonymous.invalid>;tag=1`, from: "Anonymous"},
		{name: "a colleague of one who withholds the number", stored: "Anna", dials: "bob", from: "Anna", asserted: "Anna", set: []state.Command{withholds}},
	} {
		threePhones(t, tt.name, func(t *testing.T, c *ims, alice, bob, _ *Phone) {
			c.rename("alice", tt.stored)
			for _, cmd := range tt.set {
				c.Apply(cmd)
			}
			c.Apply(state.MMTel{IMPI: "bob", BlockAnonymous: tt.header == ""}.Put())
			headers := []string{claimsBoss}
			if tt.header != "" {
				headers = append(headers, tt.header)
			}
			alice.Call("INVITE", "sip:"+tt.dials+"@ims.test", headers...)
			got := bob.Expect(0, "INVITE")
			wantName(t, got, sipmsg.From, tt.from)
			wantName(t, got, sipmsg.PAssertedIdentity, tt.asserted)
		})
	}
}

func TestACallerIsShownWhoAnswers(t *testing.T) {
	for name, withheld := range map[string]bool{awkwardName: false, "": true} {
		threePhones(t, "the name "+name, func(t *testing.T, c *ims, alice, bob, _ *Phone) {
			c.rename("bob", awkwardName)
			c.Apply(state.MMTel{IMPI: "bob", Withhold: withheld}.Put())
			k := answers(alice, bob, alice.Call("INVITE", bobsNumber), `P-Asserted-Identity: "Boss" <`+bobsNumber+`>`)
			wantName(t, k.ok, sipmsg.PAssertedIdentity, name)
			k.end(alice, bob)
		})
	}
}

func TestAProviderIsShownTheNameWithTheNumber(t *testing.T) {
	for _, tt := range []struct {
		name, stored, prefix, want string
		withheld                   bool
	}{
		{name: "in From", stored: "Anna", want: "Anna"},
		{name: "its first whole characters", stored: strings.Repeat("語", state.MaxNameLength), want: strings.Repeat("語", 21)},
		{name: "not if the number is withheld", stored: "Anna", withheld: true, want: "Anonymous"},
		{name: "nor for one call", stored: "Anna", prefix: "*67", want: "Anonymous"},
	} {
		runTrunks(t, tt.name, func(t *testing.T, c *ims) {
			alice, provider := c.alice(), c.trunk(1, state.Trunk{Number: mainNumber})
			registered(alice)
			c.rename("alice", tt.stored)
			c.Apply(state.MMTel{IMPI: "alice", Withhold: tt.withheld}.Put())
			alice.Send(withAudio(alice.Request("INVITE", "sip:"+tt.prefix+mobile+"@ims.test", claimsBoss), alice, ""))
			got := provider.Expect(0, "INVITE")
			if wantName(t, got, sipmsg.From, tt.want); tt.want == "Anonymous" {
				wantText(t, got, `!"Anna"`, `!"Boss"`)
			}
		})
	}
}

func TestTheLongestNamesFitAFrame(t *testing.T) {
	longest := strings.Repeat("𠮷", state.MaxNameLength)
	for name, number := range map[string]string{"to a user": bobsNumber, "to a group": "sip:60@ims.test"} {
		threePhones(t, name, func(t *testing.T, c *ims, alice, bob, _ *Phone) {
			c.rename("alice", longest)
			c.rename("bob", longest)
			c.Apply(ringGroup("60", state.RingAll, "", "bob"))
			invite := padded(withAudio(alice.Request("INVITE", number), alice, ""))
			alice.Send(invite)
			got := wantInFrame(t, bob.Expect(0, "INVITE"))
			bob.Send(withAudio(bob.Response(got, 200, "Subject: "+strings.Repeat("x", 200)), bob, ""))
			ok := wantInFrame(t, alice.Expect(200, "INVITE"))
			for _, shown := range []string{strings.TrimPrefix(displayName(got, sipmsg.From), "Sales: "), displayName(ok, sipmsg.PAssertedIdentity)} {
				if shown == "" || strings.Trim(shown, "𠮷") != "" {
					t.Errorf("got the name %q, want the beginning of the stored one:\n%s\n%s", shown, got.Bytes(), ok.Bytes())
				}
			}
			alice.Send(alice.InDialog("ACK", invite, ok))
			bob.Expect(0, "ACK")
			sendBye(alice, bob, invite, ok)
		})
	}
}

func TestALampAndAMailboxAreShownTheName(t *testing.T) {
	withMediaServer(t, "as text", func(t *testing.T, c *ims, alice, bob, server *Phone) {
		carol := c.carol()
		registered(carol)
		c.rename("alice", awkwardName)
		c.rename("bob", "Bob")
		c.sharePickupGroup("bob", "carol")
		w := watches(t, carol, "dialog", bob.AOR)
		w.sees("terminated")
		alice.Call("INVITE", bob.AOR)
		type identity struct {
			Display string `xml:"display,attr"`
		}
		var lamp struct {
			Local  identity `xml:"dialog>local>identity"`
			Remote identity `xml:"dialog>remote>identity"`
		}
		body := w.sees("early sip:alice@ims.test recipient").Body()
		if err := xml.Unmarshal(body, &lamp); err != nil || lamp.Local.Display != "Bob" || lamp.Remote.Display != awkwardName {
			t.Errorf("got %+v, %v in:\n%s", lamp, err, body)
		}
		refuse(bob, 486)
		wantName(t, server.Expect(0, "INVITE"), sipmsg.From, awkwardName)
	})
}
