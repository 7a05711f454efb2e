package setup

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/joining"
	"bellwether/appliance/trust/pki"
	"bellwether/tui/wizard"
)

const (
	mobileFounder = "cluster: mobile\nnodes: n2=192.0.2.2\nwitness: w=192.0.2.3\nmcc: 001\nmnc: 01\nhss: 192.0.2.8\npcrf: 192.0.2.9\n" +
		"service_address: 192.0.2.11\nadministrator: root\n"
	mobileHost = "bellwether.ims.mnc001.mcc001.3gppnetwork.org"
)

func TestTheAnswersOfAMobileNetwork(t *testing.T) {
	with := func(old, new string) string { return strings.Replace(mobileFounder, old, new, 1) }
	for text, want := range map[string]string{
		mobileFounder: `{role: "hss", connect: "192.0.2.8:3868"}`,
		mobileFounder + "hss_identity: hss.localdomain":     `{host: "hss.localdomain", role: "hss", connect: "192.0.2.8:3868"}`,
		with("cluster: mobile\n", ""):                       mobileHost,
		with("mnc: 01", "mnc: 02"):                          "max_expires: 3600",
		with("mnc: 01", "mnc: 410"):                         `domain: "ims.mnc410.mcc001.3gppnetwork.org"`,
		with("192.0.2.8", "2001:db8::8"):                    `"[2001:db8::8]:3868"`,
		with("192.0.2.9", "None"):                           "8:3868\"}\nsip:",
		with("mcc: 001", "mcc: 01"):                         `mcc: "01" is not an MCC`,
		with("mnc: 01", "mnc: 1"):                           `mnc: "1" is not an MNC`,
		with("2.8", "2.8:99999"):                            `hss: "192.0.2.8:99999" is not an address`,
		with("192.0.2.8", "none"):                           `hss: "none" is not an address`,
		with("2.9", "2.8:3868"):                             "pcrf: the HSS has that address and port",
		mobileFounder + "hss_identity: a b":                 `hss_identity: "a b" is not a Diameter identity`,
		mobileFounder + "hss_identity: a\npcrf_identity: A": "pcrf_identity: that is the identity of the HSS",
	} {
		a, err := answer(text)
		got := fmt.Sprint(err)
		if err == nil {
			got = string(Config(a))
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s\ngives %s, want %s", text, got, want)
		}
	}
}

// invite returns the configuration of a founder, and the answers of a machine with its token.
func invite(t *testing.T, founder wizard.Answers, in joining.Invitation) (*config.Config, wizard.Answers) {
	t.Helper()
	cfg, err := config.Parse("founder", Config(founder))
	if err != nil {
		t.Fatal(err)
	}
	cfg.Node.DataDir = t.TempDir()
	ca, err := pki.CreateCA("test", "test")
	if err == nil {
		err = ca.Save(identity.CADir(cfg.Node.DataDir))
	}
	if err != nil {
		t.Fatal(err)
	}
	issued, err := joining.Invite(cfg, cfg.InitialMembership(), in)
	if err != nil {
		t.Fatal(err)
	}
	return cfg, wizard.Answers{cluster: join, token: issued.Text, address: "192.0.2.4", service: "192.0.2.14"}
}

func TestNodesThatJoinAMobileNetwork(t *testing.T) {
	first, err := answer(mobileFounder)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"p-cscf:\n    - 192.0.2.11", `ListenOn = "192.0.2.8";`, `"` + mobileHost, `"n1.` + mobileHost, `"n2.` + mobileHost, "QCI 5", "QCI 1", "192.0.2.11, the service address", "192.0.2.1 and this machine", "protocol 50"} {
		if got := Open5GS(first); !strings.Contains(got, want) || strings.Contains(got, `"w.`) {
			t.Errorf("got %s, want %s and no witness", got, want)
		}
	}
	for _, tt := range []struct {
		name           string
		in             joining.Invitation
		serves, starts bool
	}{
		{"the second node", joining.Invitation{Node: "n2"}, true, true},
		{"the witness", joining.Invitation{Node: "w", Role: joining.Witness}, false, true},
		{"a replacement", joining.Invitation{Node: "n2", Service: "192.0.2.14"}, true, false},
		{"a later node", joining.Invitation{Node: "n4"}, true, false},
	} {
		want, a := invite(t, first, tt.in)
		if cfg, err := config.Parse("joiner", Config(a)); err != nil || !reflect.DeepEqual(cfg.Diameter, want.Diameter) {
			t.Errorf("%s gets %s%v", tt.name, Config(a), err)
		}
		if IsMobile(a) != tt.serves || StartsIPsec(a) != tt.starts || (strings.Count(Open5GS(a), tt.in.Node+"."+mobileHost) == 2) != tt.serves {
			t.Errorf("%s: ESP %t, setting %t, and %s", tt.name, IsMobile(a), StartsIPsec(a), Open5GS(a))
		}
	}
	office, _ := answer(founder)
	if _, a := invite(t, office, joining.Invitation{Node: "n2"}); IsMobile(a) || StartsIPsec(a) || IsMobile(office) || StartsIPsec(office) {
		t.Error("an office gets IPsec")
	}
}
