package setup

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/checkup"
	"bellwether/appliance/trust/joining"
	"bellwether/tui/wizard"
)

const founder = "nodes: n2=192.0.2.2 n3=192.0.2.3\ndomain: ims.test\nservice_address: 192.0.2.11\nadministrator: root\n"

func answer(text string) (wizard.Answers, error) {
	given, err := ParseAnswers([]byte(text))
	if err != nil {
		return nil, err
	}
	m := Machine{
		Name: "n1", Addresses: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/24")},
		Taken: func(a netip.Addr) bool { return a.String() == "192.0.2.50" }, Check: func(*config.Config) []checkup.Finding { return nil },
		PortInUse: func(port uint16) bool { return port == 443 || port == 8080 },
		Offset: func(t joining.Token) (time.Duration, error) {
			if t.ClusterID == "late" {
				return 0, errors.New("the clock is off; set it")
			}
			return 0, nil
		},
	}
	return Given(m.Next, given)
}

func joiner(cluster, own string) string {
	text, _ := joining.Token{ClusterID: cluster, Node: "n1", Role: "controller", Founders: []netip.AddrPort{netip.MustParseAddrPort("192.0.2.2:7400")},
		Setting: joining.Setting{Domain: "ims.test", Own: own, Controllers: []joining.Member{{Name: "n1", Addr: "192.0.2.1:7400"}}}}.Text()
	return "cluster: join\nfingerprint: 0000-0000-0000-0000-0000\nservice_address: 192.0.2.50\nadministrator: root\ntoken: " + text
}

func TestAnswersAreRefusedByTheirKey(t *testing.T) {
	with := func(old, new string) string { return strings.Replace(founder, old, new, 1) }
	for text, want := range map[string]string{
		founder:                          "<nil>",
		with("n3=", "n1="):               "nodes: n1 appears twice",
		with("2.3", "2.1"):               "nodes: 192.0.2.1 appears twice",
		with(" n3=192.0.2.3", ""):        "witness: an answer is required",
		with("n3=", "n4=192.0.2.4 n3="):  "nodes: a cluster cannot begin with 4",
		with("2.11", "2.3"):              "service_address: 192.0.2.3 is an address of another node",
		with("2.11", "2.50"):             "service_address: another machine answers",
		with("2.11", "2.255"):            "service_address: 192.0.2.255 is the subnet's network or broadcast address",
		with("2.11", "3.11"):             "service_address: 192.0.3.11 is in no subnet",
		with("ims.test", "a b"):          "domain: ",
		with("root", "nobody-at-all"):    "administrator: there is no account",
		founder + "address: 192.0.2.9":   "address: ",
		with("_address", "-address"):     `"service-address" is not a known key; did you mean service_address?`,
		founder + "certifcate: none":     `"certifcate" is not a known key`,
		founder + "offload: yes":         "<nil>",
		founder + "offload: maybe":       `offload: "maybe" is not a choice`,
		founder + "certificate: import":  "certificate_file: an answer is required",
		founder + "domain: other.test":   "answers:5: domain is written twice, first on line 2",
		joiner("late", ""):               "token: the clock is off",
		joiner("c", ""):                  "service_address: another machine answers",
		joiner("c", "192.0.2.50") + "\n": "<nil>", // a partner holds it for the machine that this one replaces
	} {
		if _, err := answer(text); !strings.HasPrefix(fmt.Sprint(err), want) || err != nil && !strings.Contains(err.Error(), "; ") {
			t.Errorf("%s\ngives %v, want %s and what to do", text, err, want)
		}
	}
}

// FuzzAnswers: what is taken gives a configuration.
func FuzzAnswers(f *testing.F) {
	f.Add(founder)
	f.Add(siteOwner)
	f.Add(mobileFounder)
	f.Add(ringFounder)
	f.Add(joiner("c", "192.0.2.50"))
	f.Fuzz(func(t *testing.T, text string) {
		if a, err := answer(text); err == nil && IsRing(a) {
			if _, err := pnSettings(a); err != nil {
				t.Error(err)
			}
		} else if err == nil {
			if _, err := config.Parse("f", Config(a)); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestANewNodeNeedsOnlyItsOwnAddresses(t *testing.T) {
	text, _ := joining.Token{ClusterID: "c", Node: "n4", Role: "worker", Founders: []netip.AddrPort{netip.MustParseAddrPort("192.0.2.2:7400")},
		Setting: joining.Setting{Domain: "ims.test"}}.Text()
	a, err := answer("cluster: join\nfingerprint: 0000-0000-0000-0000-0000\nservice_address: 192.0.2.14\nadministrator: root\ntoken: " + text)
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Parse("f", Config(a))
	if err != nil || fmt.Sprintln(cfg.Node.Name, cfg.Cluster.Address, cfg.SIP.Domain, cfg.SIP.Address) != "n4 192.0.2.1:7400 ims.test 192.0.2.14\n" {
		t.Errorf("%s%v", Config(a), err)
	}
}
