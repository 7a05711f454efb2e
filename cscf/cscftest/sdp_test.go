package cscftest_test

import (
	"bytes"
	"fmt"
	"testing"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
)

func inMultipart(m *sipmsg.Message) *sipmsg.Message {
	m.SetBody("multipart/mixed;boundary=b", fmt.Appendf(nil,
		"--b\r\nContent-Type: text/plain\r\n\r\no=other part\r\n--b\r\nContent-Type: application/sdp\r\n\r\n%s\r\n--b--\r\n", m.Body()))
	return m
}

// namingPrivate gives a message SDP at 10.0.0.7, and the claim that it comes from that network.
func namingPrivate(m *sipmsg.Message, p *Phone) *sipmsg.Message {
	m.SetBody(sdp.ContentType, bytes.ReplaceAll(withAudio(m, p, "").Body(), []byte(p.Addr.Addr().String()), []byte("10.0.0.7")))
	m.AddNamed("Bellwether-Source", "10.0.0.1;sdp=10.0.0.7")
	return m
}

func TestAMultipartTrunkCallIsTransferred(t *testing.T) {
	runTrunks(t, "to a phone that answers with parts too", func(t *testing.T, c *ims) {
		alice, bob, provider := c.alice(), c.bob(), c.trunk(1, state.Trunk{})
		registered(alice, bob)
		c.incoming(state.Route{Users: []string{alice.AOR}})
		invite := inMultipart(withAudio(provider.Request("INVITE", "tel:"+mainNumber), provider, "a=recvonly"))
		provider.Send(invite)
		k := answers(provider, alice, invite)
		alice.Send(alice.InDialog("REFER", k.got, k.answer, "Refer-To: <sip:bob@ims.test>"))
		alice.Expect(202, "REFER")
		ringing := wantText(t, bob.Expect(0, "INVITE"), "c=IN IP4 198.51.100.1", "!recvonly", "!other part")
		answer := inMultipart(namingPrivate(bob.Response(ringing, 200), bob))
		bob.Send(answer)
		bob.Expect(0, "ACK")
		provider.Answer(wantText(t, provider.Expect(0, "INVITE"), "o=- 1 2 IN IP4 192.0.2.1\r", "c=IN IP4 10.0.0.7", "!other part", "!Bellwether-Source"), 200)
		provider.Expect(0, "ACK")
		bob.Send(inMultipart(withAudio(bob.InDialog("INVITE", ringing, answer), bob, "")))
		wantText(t, provider.Expect(0, "INVITE"), "multipart/mixed", "o=other part", "o=- 1 3 IN IP4 192.0.2.1\r")
	})
}

func TestTheMediaServerLearnsTheCallersAddress(t *testing.T) {
	const attendant = "sip:100@ims.test"
	expectSource := func(t *testing.T, server *Phone, method string, caller *Phone) *sipmsg.Message {
		t.Helper()
		m := server.Expect(0, method)
		if got := sdp.Source(m); got != caller.Addr.Addr() {
			t.Errorf("the source is %v in\n%s", got, m.Bytes())
		}
		return m
	}
	withMediaServer(t, "of a phone, which no other phone sees", func(t *testing.T, c *ims, alice, bob, server *Phone) {
		c.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayNever}})
		alice.Send(namingPrivate(alice.Request("INVITE", bobsNumber), alice))
		wantText(t, rejects(bob, 486), "!Bellwether-Source")
		expectSource(t, server, "INVITE", alice)
	})
	withMediaServer(t, "with the answer in the ACK", func(t *testing.T, _ *ims, alice, _, server *Phone) {
		invite := alice.Call("INVITE", attendant)
		server.Answer(server.Expect(0, "INVITE"), 200)
		alice.Send(namingPrivate(alice.InDialog("ACK", invite, alice.Expect(200, "INVITE")), alice))
		expectSource(t, server, "ACK", alice)
	})
	withMediaServer(t, "but not of a relayed phone", func(t *testing.T, c *ims, alice, _, server *Phone) {
		c.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayAlways}})
		alice.Send(namingPrivate(alice.Request("INVITE", attendant), alice))
		wantText(t, server.Expect(0, "INVITE"), "!10.0.0.7", "!Bellwether-Source")
	})
	runTrunks(t, "of a trunk, also after a transfer", func(t *testing.T, c *ims) {
		bob, server, provider := c.bob(), c.mediaServer(t), c.trunk(1, state.Trunk{})
		registered(bob)
		c.incoming(state.Route{Users: []string{bobsNumber}})
		invite := namingPrivate(provider.Request("INVITE", "tel:"+mainNumber), provider)
		provider.Send(invite)
		refuse(bob, 486)
		got := expectSource(t, server, "INVITE", provider)
		answer := server.Answer(got, 200)
		provider.Send(provider.InDialog("ACK", invite, provider.Expect(200, "INVITE")))
		server.Expect(0, "ACK")
		server.Send(server.InDialog("REFER", got, answer, "Refer-To: <"+attendant+">"))
		for m := server.Next(); ; m = server.Next() {
			if m.Method() == "INVITE" {
				wantText(t, m, "Bellwether-Source: 198.51.100.1;")
				break
			}
		}
	})
}
