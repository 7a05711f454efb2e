package alg

import (
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/media/relay"
	"bellwether/media/relay/session"
	"bellwether/packaging/soak"
)

func TestAPartyThatIsNotRelayedNamesAPrivateAddress(t *testing.T) {
	for source, want := range map[string]string{"192.0.2.9": "192.0.2.9", "10.0.0.9": "10.0.0.5"} {
		run(t, "from "+source, func(w *world) {
			w.caller = core
			w.pass(core, 0, "1 INVITE", sdpAt(source, audio))
			w.pass(access, 200, "1 INVITE", near(audio))
			m := w.message(core, 0, "2 INVITE", sdpAt(source, audio, "a=rtcp:5000 IN IP4 10.0.0.5", fax, "c=IN IP4 10.0.0.5"))
			m.AddNamed("Bellwether-Source", "10.0.0.1;sdp=10.0.0.5")
			w.equal(w.alg.Pass(nil, m, access, Edge{ID: 2, Flow: sipmsg.Flow{Remote: netip.MustParseAddrPort(source + ":5060")}}), 0)
			w.equal(w.alg.Pass(nil, m, core, w.edge), 0)
			w.has(string(m.Bytes()), "!Bellwether-Source")
			w.failOver()
			w.pass(access, 200, "2 INVITE", near(audio, fax))
			w.equal(w.stream(0).Core.RemoteRTCP, want+":5000")
			w.equal(w.stream(1).Core.Remote, want+":4010")
		})
	}
}

func TestOnlyAWebCallProxyIsToldWhereSDPComesFrom(t *testing.T) {
	for to, want := range map[string]string{"192.0.2.80": "Bellwether-Source: 203.0.113.9", "192.0.2.81": "!Bellwether-Source"} {
		run(t, to, func(w *world) {
			w.Apply(state.Command{Set: &state.Set{Name: state.WebCallNodeSetting + "a", Value: `{"address": "192.0.2.80"}`}})
			m := w.message(core, 200, "1 INVITE", sdpAt("10.0.0.5", audio))
			sdp.SetSource(m, netip.MustParseAddr("203.0.113.9"))
			w.equal(w.alg.Pass(nil, m, core, Edge{ID: 2, Flow: sipmsg.Flow{Remote: netip.MustParseAddrPort(to + ":5060")}}), 0)
			w.has(string(m.Bytes()), want)
		})
	}
}

func TestATrunkNamesAPortOfTheRelay(t *testing.T) {
	for name, tt := range map[string]struct {
		trunk, policy string
		ended         bool
		want          string
	}{
		"of its other call":                 {"pbx", state.RelayAlways, false, "198.51.100.1:10000"},
		"of another trunk's call":           {"other", state.RelayAlways, false, "203.0.113.7:10000"},
		"of a call that has ended":          {"pbx", state.RelayAlways, true, "203.0.113.7:10000"},
		"of the phone in its other call":    {"pbx", state.RelayNever, false, "198.51.100.1:15002"},
		"of a phone that another trunk has": {"other", state.RelayNever, false, "203.0.113.7:15002"},
		"of a phone that has hung up":       {"pbx", state.RelayNever, true, "203.0.113.7:15002"},
	} {
		run(t, name, func(w *world) {
			w.edge.Trunk, w.edge.Policy = tt.trunk, tt.policy
			w.pass(access, 0, "1 INVITE", near(audio))
			given := w.pass(core, 200, "1 INVITE", sdpAt("198.51.100.1", "m=audio 15002 RTP/AVP 0"))
			if tt.ended {
				w.alg.Release(w.callID, w.edge)
			}
			first := w.edge
			w.callID, w.edge.Trunk, w.edge.Policy = "second", "pbx", state.RelayAlways
			w.establish()
			for _, cseq := range []string{"2 INVITE", "3 INVITE"} {
				w.pass(access, 0, cseq, given)
				w.pass(core, 200, cseq, far(audio))
				w.failOver()
			}
			w.alg.Release("call", first)
			w.equal(w.stream(0).Access.Remote, tt.want)
		})
	}
}

func TestPhonesHearEachOtherThroughAPBXWithDirectMedia(t *testing.T) {
	const service, pbx, phones = "127.77.22.1", "127.77.22.2", "127.77.22.3"
	w := newWorld(t)
	node, _ := w.State().Node("a")
	node.Service = netip.MustParseAddr(service)
	w.Apply(state.Command{PutNode: &node})
	w.edge = Edge{ID: 1, Trunk: "pbx", Policy: state.RelayAlways, Flow: sipmsg.Flow{Remote: netip.MustParseAddrPort(pbx + ":5060")}}
	var calls [2]struct {
		phone         *net.UDPConn
		answer, given string
		relay         netip.AddrPort
	}
	for i := range calls {
		phone, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.ParseIP(phones)})
		w.equal(err, nil)
		t.Cleanup(func() { _ = phone.Close() })
		w.equal(phone.SetDeadline(time.Now().Add(soak.HangTimeout)), nil)
		c := &calls[i]
		w.callID, c.phone = fmt.Sprint(i), phone
		offer, err := sdp.Parse(w.pass(access, 0, "1 INVITE", sdpAt(pbx, audio)), session.MaxStreams)
		w.equal(err, nil)
		c.relay, c.answer = describe(offer)[0].RTP, sdpAt(phones, fmt.Sprintf("m=audio %d RTP/AVP 0", phone.LocalAddr().(*net.UDPAddr).Port))
		c.given = w.pass(core, 200, "1 INVITE", c.answer)
	}
	gateway := relay.New(relay.Config{Log: slog.New(slog.DiscardHandler)})
	defer gateway.Close()
	for i, c := range calls {
		w.callID = fmt.Sprint(i)
		w.pass(access, 0, "2 INVITE", calls[1-i].given)
		w.pass(core, 200, "2 INVITE", c.answer)
		w.equal(gateway.Put(w.alg.calls[w.callID][0].session(w.State())), nil)
	}
	for i, c := range calls {
		_, err := c.phone.WriteToUDPAddrPort([]byte{0x80, 0, 0, 1, 11: 1, 12: byte(7 + i)}, c.relay)
		w.equal(err, nil)
		got := make([]byte, 13)
		_, err = calls[1-i].phone.Read(got)
		w.equal([]any{err, got[12]}, []any{nil, 7 + i})
	}
}

func TestTheGatewayIsToldWhoHasSentSDPThatNamesItsMachine(t *testing.T) {
	const own, first = "198.51.100.1", "192.0.2.9"
	for transit, want := range map[bool]string{false: "203.0.113.7", true: first} {
		run(t, fmt.Sprint("transit ", transit), func(w *world) {
			w.edge.Transit = transit
			for from, status := range []int{access: 0, core: 200} {
				m := w.message(Direction(from), status, "1 INVITE", sdpAt(own, audio))
				sdp.SetSource(m, netip.MustParseAddr(first))
				w.equal(w.alg.Pass(nil, m, Direction(from), w.edge), 0)
				w.has(string(m.Bytes()), "!Bellwether-Source")
			}
			w.equal(w.stream(0).Access.Sender, want)
			w.equal(w.stream(0).Core.Sender, first)
		})
	}
}
