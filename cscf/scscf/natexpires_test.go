package scscf_test

import (
	"strings"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

func TestAPhoneThatCannotBeDialledGetsAShortRegistration(t *testing.T) {
	const public, private = "192.0.2.1", "10.0.0.7"
	for _, tt := range []struct{ name, via, contact, setting, expires, flowTimer string }{
		{"TCP behind a NAT", "TCP " + private, private, "", "120", "30"},
		{"TCP behind a NAT that only the Via shows", "TCP " + private, public, "", "120", "30"},
		{"TCP behind a NAT that only the Contact shows", "TCP " + public, private, "", "120", "30"},
		{"TLS", "TLS " + public, public, "", "120", "30"},
		{"WebSocket", "WSS a.invalid", "a.invalid", "", "120", "30"},
		{"TCP at its Contact", "TCP " + public, public, "", "600", "120"},
		{"UDP behind a NAT", "UDP " + private, private, "", "600", ""},
		{"another limit", "TLS " + private, private, "300", "300", "30"},
		{"a limit below sip.min_expires", "TLS " + private, private, "1", "60", "30"},
		{"no limit", "TLS " + private, private, "0", "600", "120"},
	} {
		run(t, tt.name, func(t *testing.T, b *bench) {
			b.Apply(state.Command{Set: &state.Set{Name: state.NATExpiresSetting, Value: tt.setting}})
			b.challenged(b.ask(b.i, b.registerRequest("alice", alice)))
			m := b.registerRequest("alice", alice, "Supported: outbound", "Expires: 600",
				"Contact: <sip:a@"+tt.contact+`>;+sip.instance="<urn:uuid:1>";reg-id=1`,
				"Path: "+strings.TrimSuffix(b.path(1), ">")+";transport="+tt.via[:3]+";ob>")
			m.Add(sipmsg.ViaHeader, "SIP/2.0/"+tt.via+";branch=z9hG4bK1;rport=40000;received="+public)
			resp, flowTimer := b.ask(b.i, m), ""
			for v := range resp.Named("Flow-Timer") {
				flowTimer = v
			}
			if contact, _ := resp.Value(sipmsg.Contact); !strings.HasSuffix(contact, ";expires="+tt.expires) || flowTimer != tt.flowTimer {
				t.Errorf("want expires=%s and Flow-Timer %q:\n%s", tt.expires, tt.flowTimer, resp.Bytes())
			}
		})
	}
}
