package cscftest_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/report/failure"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/media/codec/amr/amrtest"
	"bellwether/media/relay/control"
)

const (
	deskFormats = "8 101\r\na=rtpmap:101 telephone-event/8000"
	amrAnswer   = "114 116\r\na=rtpmap:114 AMR-WB/16000/1\r\na=fmtp:114 mode-set=0,1,2\r\na=rtpmap:116 telephone-event/16000"
	overLTE     = "P-Access-Network-Info: 3GPP-E-UTRAN-FDD;utran-cell-id-3gpp=0010100010019B01"
)

func withFormats(m *sipmsg.Message, p *cscftest.Phone, formats string) *sipmsg.Message {
	m.SetBody("application/sdp", bytes.Replace(withAudio(m, p, "").Body(), []byte("AVP 0"), []byte("AVP "+formats), 1))
	return m
}

func offersFormats(p *cscftest.Phone, uri, formats string) *sipmsg.Message {
	invite := withFormats(p.Request("INVITE", uri, "Supported: 100rel, precondition"), p, formats)
	p.Send(invite)
	return invite
}

// wantConversion polls as gateways with the AMR program do. want is the codecs of the access
// side and the core side of the session that transcodes; "" for none.
func (c *ims) wantConversion(t *testing.T, want string) {
	t.Helper()
	got := ""
	for i, node := range []string{"a", "b"} {
		var u control.Update
		poll, _ := cbor.Marshal(control.Poll{Node: node, AMR: true})
		reply, err := c.p[i].Queries().Respond(context.Background(), append([]byte("media "), poll...))
		if err != nil || cbor.Unmarshal(reply, &u) != nil {
			t.Fatal("the poll has failed:", err)
		}
		for _, s := range u.Put {
			got += strings.TrimSpace(s.Streams[0].Access.Codec.Encoding() + " " + s.Streams[0].Core.Codec.Encoding())
		}
	}
	if got != want {
		t.Errorf("the relay converts %q, want %q", got, want)
	}
}

func wantPackageNamed(t *testing.T, caller *cscftest.Phone) {
	t.Helper()
	refusal := wantText(t, caller.Expect(488, "INVITE"), `Warning: 305 bellwether "no common codec: AMR needs the package bellwether-amr`)
	if _, cause := failure.Cause(failure.Record{Reason: refusal.Reason()}); !strings.Contains(cause, "install the package bellwether-amr") {
		t.Errorf("the cause is %q", cause)
	}
}

func TestAHandsetCallsAPartyWithoutAMR(t *testing.T) {
	for name, party := range map[string]func(*border) (*cscftest.Phone, string){
		"a desk phone": func(b *border) (*cscftest.Phone, string) { return b.bob, bobAOR },
		"a trunk":      func(b *border) (*cscftest.Phone, string) { return b.carrier, cellPhone },
	} {
		runBorder(t, name, state.Trunk{Relay: state.RelayNAT}, func(t *testing.T, b *border) {
			b.wantConversion(t, "")
			callee, uri := party(b)
			k := trunkCall{sent: offersFormats(b.alice, uri, amrtest.Offer)}
			if callee == b.bob {
				rejects(callee, 488)
			}
			k.got = wantText(t, callee.Expect(0, "INVITE"), " 105 100 8 0 9 111 ")
			callee.Send(withFormats(callee.Response(k.got, 200), callee, deskFormats))
			k.ok = wantText(t, b.alice.Expect(200, "INVITE"), "AVP 102 100\r\nb=AS:37\r", "102 AMR/8000", "100 telephone-event/8000")
			b.alice.Send(b.alice.InDialog("ACK", k.sent, k.ok))
			callee.Expect(0, "ACK")
			b.wantConversion(t, "PCMA AMR")

			b.alice.Send(withFormats(b.alice.InDialog("UPDATE", k.sent, k.ok), b.alice, "108\r\na=rtpmap:108 AMR/8000\r\na=fmtp:108 octet-align=1"))
			callee.Send(withFormats(callee.Response(wantText(t, callee.Expect(0, "UPDATE"), "AVP 108 8 "), 200), callee, "8"))
			wantText(t, b.alice.Expect(200, "UPDATE"), "AVP 108\r", "a=fmtp:108 octet-align=1;")
			b.wantConversion(t, "PCMA AMR;octet-align=1")
			k.end(b.alice, callee)
			b.wantConversion(t, "")
		})
		runBorder(t, name+", without the package", state.Trunk{Relay: state.RelayAlways}, func(t *testing.T, b *border) {
			callee, uri := party(b)
			offersFormats(b.alice, uri, amrtest.Offer)
			rejects(callee, 488)
			wantPackageNamed(t, b.alice)
		})
		runBorder(t, name+", not with interleaving", state.Trunk{Relay: state.RelayAlways}, func(t *testing.T, b *border) {
			b.wantConversion(t, "")
			callee, uri := party(b)
			invite := offersFormats(b.alice, uri, "97\r\na=rtpmap:97 AMR/8000\r\na=fmtp:97 interleaving=4")
			rejects(callee, 488)
			if isRefused(b.alice, invite, 488); b.mediaSessions() != 0 {
				t.Error("a session is left")
			}
		})
	}
}

func TestAHandsetsEmergencyCallOffersG711AtOnce(t *testing.T) {
	const sos = "urn:service:sos.police"
	runBorder(t, "and is converted", state.Trunk{Relay: state.RelayNAT}, func(t *testing.T, b *border) {
		b.wantConversion(t, "")
		k := trunkCall{sent: offersFormats(b.alice, sos, amrtest.Offer)}
		k.got = wantText(t, b.provider.Expect(0, "INVITE"), "INVITE sip:110@", " 105 100 8 0 ")
		b.provider.Send(withFormats(b.provider.Response(k.got, 200), b.provider, deskFormats))
		k.ok = wantText(t, b.alice.Expect(200, "INVITE"), "AVP 102 100\r")
		b.alice.Send(b.alice.InDialog("ACK", k.sent, k.ok))
		b.provider.Expect(0, "ACK")
		b.wantConversion(t, "PCMA AMR")
		k.end(b.alice, b.provider)
		b.wantConversion(t, "")
	})
	runBorder(t, "and is not converted for a provider with AMR", state.Trunk{Relay: state.RelayNAT}, func(t *testing.T, b *border) {
		b.wantConversion(t, "")
		offersFormats(b.alice, sos, amrtest.Offer)
		b.provider.Send(withFormats(b.provider.Response(b.provider.Expect(0, "INVITE"), 200), b.provider, "104\r\na=rtpmap:104 AMR-WB/16000/1\r\na=fmtp:104 mode-set=0,1,2"))
		wantText(t, b.alice.Expect(200, "INVITE"), "AVP 104\r")
		b.wantConversion(t, "")
	})
	runBorder(t, "but not without the package", state.Trunk{Relay: state.RelayAlways}, func(t *testing.T, b *border) {
		offersFormats(b.alice, sos, amrtest.Offer)
		wantText(t, b.provider.Expect(0, "INVITE"), " 105 100\r", "!PCMA")
	})
}

func TestAPartyWithoutAMRCallsAHandset(t *testing.T) {
	for name, c := range map[string]struct{ relay, uri, converts string }{
		"a desk phone":    {"", aliceAOR, "AMR-WB;mode-set=0,1,2 PCMA"},
		"a trunk":         {state.RelayNAT, "tel:" + mainNumber, "AMR-WB;mode-set=0,1,2 PCMA"},
		"a relayed trunk": {state.RelayAlways, "tel:" + mainNumber, "AMR-WB;mode-set=0,1,2 PCMA"},
	} {
		runBorder(t, name, state.Trunk{Relay: c.relay}, func(t *testing.T, b *border) {
			b.wantConversion(t, "")
			caller := b.provider
			if c.uri == aliceAOR {
				caller = b.bob
			}
			invite := offersFormats(caller, c.uri, deskFormats)
			rejects(b.alice, 488, overLTE)
			again := wantText(t, b.alice.Expect(0, "INVITE"), "112 AMR/8000/1", "114 AMR-WB/16000/1", "a=fmtp:115 octet-align=1;", "116 telephone-event/16000")
			b.alice.Send(withFormats(b.alice.Response(again, 183, "Require: 100rel", "RSeq: 1"), b.alice, amrAnswer))
			early := wantText(t, caller.Expect(183, "INVITE"), "AVP 8 101\r", "!AMR-WB/")
			prack := caller.InDialog("PRACK", invite, early)
			prack.Set(sipmsg.RAck, fmt.Sprint("1 ", cseqOf(invite), " INVITE"))
			caller.Send(prack)
			b.alice.Answer(wantText(t, b.alice.Expect(0, "PRACK"), fmt.Sprint("RAck: 1 ", cseqOf(again), " ")), 200)
			caller.Expect(200, "PRACK")
			b.alice.Answer(again, 200)
			caller.Expect(200, "INVITE")
			b.wantConversion(t, c.converts)
		})
	}
	runBorder(t, "without the package", state.Trunk{}, func(t *testing.T, b *border) {
		offersFormats(b.bob, aliceAOR, deskFormats)
		rejects(b.alice, 488, overLTE)
		wantPackageNamed(t, b.bob)
	})
}

func TestAHandsetWithASIMIsOfferedAMRAtOnce(t *testing.T) {
	for name, uri := range map[string]string{"from a desk phone": aliceAOR, "from a trunk": "tel:" + mainNumber} {
		runBorder(t, name, state.Trunk{Relay: state.RelayAlways}, func(t *testing.T, b *border) {
			b.wantConversion(t, "")
			sim := b.card(b.alice.IMPI)
			b.alice.Send(b.alice.RegisterRequest())
			b.alice.Send(answerBySIM(t, b.alice, sim, b.alice.Expect(401, "REGISTER")))
			b.alice.Expect(200, "REGISTER")
			caller := map[bool]*cscftest.Phone{true: b.bob, false: b.provider}[uri == aliceAOR]
			offersFormats(caller, uri, deskFormats)
			invite := wantText(t, b.alice.Expect(0, "INVITE"), "112 AMR/8000/1")
			b.alice.Send(withFormats(b.alice.Response(invite, 200), b.alice, "112\r\na=rtpmap:112 AMR/8000/1"))
			wantText(t, caller.Expect(200, "INVITE"), "AVP 8\r")
			b.wantConversion(t, "AMR PCMA")
		})
	}
}

func TestTwoHandsetsTalkWithoutTranscoding(t *testing.T) {
	for _, policy := range []string{"nat", state.RelayAlways} {
		runBorder(t, "media.relay "+policy, state.Trunk{}, func(t *testing.T, b *border) {
			b.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: policy}})
			b.wantConversion(t, "")
			offersFormats(b.alice, bobAOR, amrtest.Offer)
			const evs = "127\r\na=rtpmap:127 EVS/16000"
			b.bob.Send(withFormats(b.bob.Response(wantText(t, b.bob.Expect(0, "INVITE"), amrtest.Offer), 200), b.bob, evs))
			wantText(t, b.alice.Expect(200, "INVITE"), evs)
			if b.wantConversion(t, ""); policy == "nat" && b.mediaSessions() != 0 {
				t.Error("the call is relayed")
			}
		})
	}
}

func TestATrunksCallIsTransferredToAHandset(t *testing.T) {
	runBorder(t, "the trunk keeps its codec", state.Trunk{Relay: state.RelayAlways}, func(t *testing.T, b *border) {
		b.wantConversion(t, "")
		refers(b.alice, b.customerCalls(), b.bob.AOR)
		rejects(b.bob, 488, overLTE)
		invite := wantText(t, b.bob.Expect(0, "INVITE"), "112 AMR/8000")
		b.bob.Send(withFormats(b.bob.Response(invite, 200), b.bob, "112\r\na=rtpmap:112 AMR/8000"))
		wantText(t, picksUp(b.provider), "AVP 0\r")
		b.wantConversion(t, "AMR PCMU")
	})
}

func TestAHeldHandsetGetsMusicOnlyWithThePackage(t *testing.T) {
	for sessions, name := range []string{"without", "with"} {
		runBorder(t, name, state.Trunk{}, func(t *testing.T, b *border) {
			if name == "with" {
				b.wantConversion(t, "")
			}
			k := answers(b.alice, b.bob, offersFormats(b.alice, bobAOR, amrtest.Offer))
			b.alice.Send(withFormats(b.alice.InDialog("INVITE", k.sent, k.ok), b.alice, amrAnswer+"\r\na=sendonly"))
			if b.bob.Expect(0, "INVITE"); b.mediaSessions() != sessions {
				t.Errorf("got %d sessions, want %d", b.mediaSessions(), sessions)
			}
		})
	}
}

func TestAFailoverToANodeWithoutAMR(t *testing.T) {
	failOver := func(t *testing.T, b *border) {
		b.failOverAll()
		for i, node := range []string{"a", "b"} {
			poll, _ := cbor.Marshal(control.Poll{Node: node})
			if _, err := b.p[i].Queries().Respond(context.Background(), append([]byte("media "), poll...)); err != nil {
				t.Fatal(err)
			}
		}
		b.Sleep(100 * time.Millisecond)
	}
	connect := func(caller, callee *cscftest.Phone, invite *sipmsg.Message, formats string) {
		callee.Send(withFormats(callee.Response(callee.Expect(0, "INVITE"), 200), callee, formats))
		caller.Send(caller.InDialog("ACK", invite, caller.Expect(200, "INVITE")))
		callee.Expect(0, "ACK")
	}
	for _, uri := range []string{bobAOR, cellPhone} {
		runBorder(t, "ends a transcoded call to "+uri, state.Trunk{Relay: state.RelayNAT}, func(t *testing.T, b *border) {
			b.wantConversion(t, "")
			callee := map[string]*cscftest.Phone{bobAOR: b.bob, cellPhone: b.carrier}[uri]
			invite := offersFormats(b.alice, uri, amrtest.Offer)
			if callee == b.bob {
				rejects(callee, 488)
			}
			connect(b.alice, callee, invite, deskFormats)
			failOver(t, b)
			for _, p := range []*cscftest.Phone{b.alice, callee} {
				p.Answer(wantText(t, p.Expect(0, "BYE"), "the package bellwether-amr"), 200)
			}
			b.wantCause(t, release.NoAMR)
		})
	}
	runBorder(t, "spares two handsets", state.Trunk{}, func(t *testing.T, b *border) {
		b.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayAlways}})
		b.wantConversion(t, "")
		connect(b.alice, b.bob, offersFormats(b.alice, bobAOR, amrAnswer), amrAnswer)
		failOver(t, b)
		b.alice.Silent()
	})
}
