package config

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/front/hep"
)

func parseHEP(keys string) (*Config, error) {
	return Parse("n.yaml", []byte(`node: {name: n1}
cluster: {address: 10.0.0.1:7400, controllers: [{name: n1, address: 10.0.0.1:7400}]}
sip: {domain: example.org, address: 10.0.0.1}
hep: {`+keys+"}\n"))
}

func TestTheHEPCollector(t *testing.T) {
	for _, tt := range []struct{ written, want, problem string }{
		{written: "Homer.Example.org:9061", want: "homer.example.org:9061"},
		{written: "homer", want: "homer:9060"},
		{written: "10.0.0.9", want: "10.0.0.9:9060"},
		{written: "[2001:DB8::9]:9061", want: "[2001:db8::9]:9061"},
		{written: "[2001:db8::9]", want: "[2001:db8::9]:9060"},
		{written: "2001:db8::9:9060", problem: "without brackets"},
		{written: "udp:10.0.0.9:9060", problem: "is not HOST:PORT"},
		{written: "udp://homer", problem: "is not HOST:PORT"},
		{written: "sip:homer:9060", problem: "is not HOST:PORT"},
		{written: "0.0.0.0:9060", problem: "not the address of one machine"},
		{written: ":9060", problem: "no host"},
		{written: "9060", problem: "no host"},
		{written: "10.0.0.256:9060", problem: "no host"},
		{written: "homer:0", problem: "no port"},
	} {
		c, err := parseHEP(fmt.Sprintf("collector: %q", tt.written))
		switch {
		case tt.problem != "" && (err == nil || !strings.Contains(err.Error(), tt.problem)):
			t.Errorf("%s: got %v, want a problem with %q", tt.written, err, tt.problem)
		case tt.problem == "" && (err != nil || c.HEP != hep.Config{Collector: tt.want, Transport: "udp", CaptureID: 2001}):
			t.Errorf("%s: got %+v, %v, want %s", tt.written, c, err, tt.want)
		}
	}
}

func TestTheHEPPasswordIsNeverShown(t *testing.T) {
	c, err := parseHEP("collector: homer, transport: TCP, capture_id: 4294967295, password: s3cret, node_name: edge 1")
	want := hep.Config{Collector: "homer:9060", Transport: "tcp", CaptureID: 1<<32 - 1, Password: "s3cret", NodeName: "edge 1"}
	if err != nil || c.HEP != want {
		t.Fatalf("got %+v, %v", c, err)
	}
	if changes := fmt.Sprint(Diff(defaults(), c)); strings.Contains(changes, "s3cret") || !strings.Contains(changes, "hep.password") {
		t.Errorf("the changes are %s", changes)
	}
	for _, password := range []string{strings.Repeat("s3cret", 50), "[s3cret]", "&s3cret x"} {
		if _, err := parseHEP("password: " + password); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("password %.20s: %v", password, err)
		}
	}
}

// The SHA-256 of the two passwords begins alike.
func TestEachNewPasswordIsAChange(t *testing.T) {
	before, after := defaults(), defaults()
	before.HEP.Password, after.HEP.Password = "secret1", "secret237"
	if changes := Diff(before, after); len(changes) != 1 {
		t.Errorf("the changes are %v", changes)
	}
}
