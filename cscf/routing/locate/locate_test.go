package locate_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	. "bellwether/cscf/routing/locate"
	"bellwether/cscf/routing/locate/locatetest"
	"bellwether/cscf/sipmsg"
)

const zone = `
naptr.test. NAPTR 30 0 "s" "SIP+D2U" "" _sip._udp.srv.test.
naptr.test. NAPTR 10 0 "s" "SIP+D2S" "" sctp.test.
naptr.test. NAPTR 20 0 "S" "sips+d2t" "" _sips._tcp.srv.test.
naptr.test. A 192.0.2.80
_sip._udp.srv.test. SRV 20 0 2 two.test.
_sip._udp.srv.test. SRV 0 0 9 gone.test.
_sip._udp.srv.test. SRV 10 0 1 one.test.
_sips._tcp.srv.test. SRV 0 0 3 dual.test.
_sip._udp.tcp.test. SRV 0 0 0 .
_sip._tcp.tcp.test. SRV 0 0 4 one.test.
_sip._udp.weights.test. SRV 0 75 1 one.test.
_sip._udp.weights.test. SRV 0 25 2 two.test.
one.test. A 192.0.2.1
two.test. A 192.0.2.2
dual.test. A 192.0.2.3
dual.test. AAAA 2001:db8::3
desk.office.test. A 192.0.2.6
`

const secure = "TLS [192.0.2.3:3 [2001:db8::3]:3]"

// wantLookup checks the servers of a URI, or a part of the error.
func wantLookup(t *testing.T, s *locatetest.Server, uri string, last Result, want string) (r Result) {
	t.Helper()
	var err error
	u, _ := sipmsg.ParseURI(uri)
	synctest.Test(t, func(t *testing.T) { r, err = Lookup(t.Context(), s.Resolver, Query{URI: u, Last: last}) })
	if got := fmt.Sprint(r.Transport, r.Servers(), err); !strings.Contains(got, want) {
		t.Errorf("%s: got %s, want %s", uri, got, want)
	}
	return r
}

func TestServers(t *testing.T) {
	s := locatetest.Start(t)
	s.Zone(zone)
	for uri, want := range map[string]string{
		"sip:192.0.2.9":               "UDP [192.0.2.9:5060]",
		"sip:192.0.2.9;transport=tls": "TLS [192.0.2.9:5061]",
		"sip:naptr.test":              secure,
		"sip:srv.test":                "UDP [192.0.2.1:1 192.0.2.2:2]",
		"sip:srv.test;transport=tls":  secure,
		"sip:tcp.test":                "TCP [192.0.2.1:4]",
		"sip:one.test":                "UDP [192.0.2.1:5060]",
		"sip:naptr.test:5070":         "UDP [192.0.2.80:5070]",
		"sip:desk":                    "UDP [192.0.2.6:5060]",
		"sip:gone.test":               "lookup gone.test: no such host",
	} {
		wantLookup(t, s, uri, Result{}, want)
	}
}

func TestAFailedQueryChangesNothing(t *testing.T) {
	s := locatetest.Start(t)
	s.Zone(zone)
	last := wantLookup(t, s, "sip:naptr.test", Result{}, secure)
	for _, queries := range []string{"NAPTR", "SRV", "A", "AAAA", ""} {
		for _, fault := range locatetest.Faults {
			s.Fail(queries, fault)
			if r := wantLookup(t, s, "sip:naptr.test", last, secure); !strings.Contains(fmt.Sprint(r.Failure), string(fault)) {
				t.Errorf("%s of %s is reported as %v", fault, queries, r.Failure)
			}
		}
		for _, fault := range []locatetest.Fault{locatetest.OnlyTCP, locatetest.Once} {
			s.Fail(queries, fault)
			wantLookup(t, s, "sip:naptr.test", Result{}, secure)
		}
	}
}

func TestAFailedQueryWithoutALastResult(t *testing.T) {
	s := locatetest.Start(t)
	s.Zone(zone)
	s.Hosts("# 192.0.2.8 pbx.test\n192.0.2.7\tphones PBX.test # one.test\r\n")
	for _, fault := range locatetest.Faults {
		s.Fail("NAPTR", fault)
		wantLookup(t, s, "sip:srv.test", Result{}, secure)
		wantLookup(t, s, "sip:srv.test", Result{Transport: sipmsg.UDP}, "UDP [192.0.2.1:1 ")
		wantLookup(t, s, "sip:naptr.test", Result{Transport: sipmsg.TLS}, string(fault))
		if !wantLookup(t, s, "sip:tcp.test", Result{}, "TCP [192.0.2.1:4]").Guessed {
			t.Error("a transport without NAPTR counts as certain")
		}
		s.Fail("SRV", fault)
		wantLookup(t, s, "sip:one.test", Result{}, string(fault))
		s.Fail("A one.test.", fault)
		wantLookup(t, s, "sip:srv.test", Result{}, "UDP [192.0.2.2:2]")
		s.Fail("", fault)
		wantLookup(t, s, "sip:pbx.test", Result{}, "UDP [192.0.2.7:5060]")
		wantLookup(t, s, "sips:pbx.test", Result{}, "TLS [192.0.2.7:5061]")
	}
}

func TestClustersSpreadByWeight(t *testing.T) {
	s, heavy := locatetest.Start(t), 0
	s.Zone(zone)
	s.Hosts("192.0.2.1 one.test two.test")
	synctest.Test(t, func(t *testing.T) {
		for seed := range 1000 {
			r, err := Lookup(t.Context(), s.Resolver, Query{URI: sipmsg.URI{Host: "weights.test"}, Transport: sipmsg.UDP, Seed: fmt.Sprint(seed)})
			if err == nil && r.Servers()[0].Port() == 1 {
				heavy++
			}
		}
	})
	if heavy < 700 || heavy > 800 {
		t.Errorf("%d of 1000 chose the server with 75 %% of the weight", heavy)
	}
}
