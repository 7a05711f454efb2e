package scscf_test

import (
	"slices"
	"testing"
	"time"

	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

// RFC 5626 (§6, §4.4.1): a flow is confirmed with Require: outbound, over TCP with a Flow-Timer; a first hop that keeps no flows is answered 439.
func TestRegistrationOfFlows(t *testing.T) {
	const flow = `Contact: <sip:a@192.0.2.1;transport=tcp>;+sip.instance="<urn:uuid:1>";reg-id=1`
	path := func(b *bench, params string) string {
		p := b.path(1)
		return "Path: " + p[:len(p)-1] + params + ">"
	}
	for _, c := range []struct {
		name    string
		headers []string
		edge    string // parameters of the P-CSCF's Path
		status  int
		require []string
		timer   string
	}{
		{"over TCP: outbound is confirmed, with a time between pings", []string{"Supported: path, outbound", flow}, ";transport=tcp;ob", 200, []string{"outbound"}, "120"},
		{"over UDP the phone knows its NAT", []string{"Supported: outbound", flow}, ";ob", 200, []string{"outbound"}, ""},
		{"the phone may require it", []string{"Supported: outbound", "Require: outbound, path", flow}, ";ob", 200, []string{"outbound"}, ""},
		{"a first hop that keeps no flows", []string{"Supported: outbound", flow}, "", 439, nil, ""},
		{"without Supported the reg-id counts for nothing", []string{flow}, ";ob", 200, nil, ""},
		{"without instance, too", []string{"Supported: outbound", "Contact: <sip:a@192.0.2.1>;reg-id=1"}, ";ob", 200, nil, ""},
		{"two flows at once", []string{"Supported: outbound", flow, `Contact: <sip:a@192.0.2.2>;+sip.instance="<urn:uuid:1>";reg-id=2`}, ";ob", 400, nil, ""},
		{"a reg-id that is none", []string{"Supported: outbound", `Contact: <sip:a@192.0.2.1>;+sip.instance="<urn:uuid:1>";reg-id=0`}, ";ob", 400, nil, ""},
		{"de-registration", []string{"Supported: outbound", flow + ";expires=0"}, ";ob", 200, nil, ""},
	} {
		run(t, c.name, func(t *testing.T, b *bench) {
			resp := b.register("alice", alice, append(c.headers, path(b, c.edge))...)
			if resp.Status() != c.status {
				t.Fatalf("%d, want %d", resp.Status(), c.status)
			}
			timer := ""
			for v := range resp.Named("Flow-Timer") {
				timer = v
			}
			if got := slices.Collect(resp.Elements(sipmsg.Require)); !slices.Equal(got, c.require) || timer != c.timer {
				t.Errorf("Require %q, Flow-Timer %q; want %q, %q", got, timer, c.require, c.timer)
			}
		})
	}
}

// RFC 5626 (§5.3, §7): the flows of one phone are alternatives, not forks, and one that is registered again replaces the old one.
func TestFlowsOfOnePhone(t *testing.T) {
	register := func(b *bench, uri, instance, id string) {
		p := b.path(7)
		b.register("bob", bob, "Supported: outbound", "Contact: <"+uri+`>;+sip.instance="`+instance+`";reg-id=`+id, "Path: "+p[:len(p)-1]+";ob>", "Call-ID: "+uri)
		b.Sleep(time.Second)
	}
	rings := func(b *bench) (uris []string) {
		b.i.Send(b.e, b.request(b.i, token.Term, "MESSAGE", bob))
		for b.p.Pending() > 0 {
			m := b.p.Next()
			uris = append(uris, m.RequestURI())
			b.p.Send(b.e, m.Response(200, "", "x"))
		}
		statuses(b.i)
		slices.Sort(uris)
		return uris
	}
	expectURIs := func(t *testing.T, what string, got []string, want ...string) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", what, got, want)
		}
	}
	run(t, "the newest flow of each phone rings", func(t *testing.T, b *bench) {
		register(b, "sip:a1@192.0.2.1", "<urn:uuid:1>", "1")
		register(b, "sip:a2@192.0.2.1", "<urn:uuid:1>", "2")
		register(b, "sip:b1@192.0.2.2", "<urn:uuid:2>", "1")
		expectURIs(t, "the second flow, and another phone", rings(b), "sip:a2@192.0.2.1", "sip:b1@192.0.2.2")
		register(b, "sip:a1@192.0.2.1", "<urn:uuid:1>", "1")
		expectURIs(t, "the first flow registered again", rings(b), "sip:a1@192.0.2.1", "sip:b1@192.0.2.2")
		if r, _ := b.r.Registration(bob); len(r.Contacts) != 3 {
			t.Errorf("contacts %+v", r.Contacts)
		}
	})
	run(t, "a flow that is registered again replaces the old one", func(t *testing.T, b *bench) {
		register(b, "sip:a1@192.0.2.1:1000", "<urn:uuid:1>", "1")
		register(b, "sip:a1@192.0.2.1:2000", "<urn:uuid:1>", "1")
		expectURIs(t, "the new one", rings(b), "sip:a1@192.0.2.1:2000")
		if r, _ := b.r.Registration(bob); len(r.Contacts) != 1 {
			t.Errorf("contacts %+v", r.Contacts)
		}
	})
}

func TestARegistrationThatEndsWhileNobodyServes(t *testing.T) {
	run(t, "it lives on for a moment, and one that ended long before does not", func(t *testing.T, b *bench) {
		b.register("bob", bob, "Contact: <sip:1@192.0.2.1>;expires=600", "Contact: <sip:2@192.0.2.2>;expires=540")
		b.Sleep(599 * time.Second)
		b.r.Stop()
		b.Sleep(3 * time.Second)
		b.start()
		if r, ok := b.r.Registration(bob); !ok || len(r.Contacts) != 1 || r.Contacts[0].URI != "sip:1@192.0.2.1" {
			t.Errorf("registration %+v", r)
		}
		b.Sleep(33 * time.Second)
		if r, ok := b.r.Registration(bob); ok {
			t.Errorf("half a minute later: %+v", r)
		}
	})
}
