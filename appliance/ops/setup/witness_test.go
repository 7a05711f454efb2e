package setup

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/checkup"
	"bellwether/appliance/trust/joining"
)

func TestANewPairIsOfferedAWitness(t *testing.T) {
	pair := strings.Replace(founder, " n3=192.0.2.3", "", 1)
	for given, want := range map[string]string{
		"a=198.51.100.3":  "3 controllers, tokens n2: a:witness",
		"none":            "1 controllers, tokens n2:",
		"n2=198.51.100.3": "witness: n2 appears twice",
		"198.51.100.3":    `witness: "198.51.100.3" is not a valid node`,
		"a=198.51.100.3 b=198.51.100.4 c=198.51.100.5": "witness: a pair has one witness",
	} {
		a, err := answer(pair + "witness: " + given)
		got := fmt.Sprint(err)
		if err == nil {
			cfg, err := config.Parse("f", Config(a))
			if err != nil {
				t.Fatal(err)
			}
			got = fmt.Sprint(len(cfg.Cluster.Controllers), " controllers, tokens")
			for _, in := range Invitations(a) {
				got += " " + in.Node + ":" + in.Role
			}
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", given, got, want)
		}
	}
}

func TestAWitnessNeedsNoServiceAddressAndIsToldOfTheSecrets(t *testing.T) {
	for choice, role := range map[string]string{join: joining.Witness, witness: "controller"} {
		text, _ := joining.Token{ClusterID: "c", Node: "w", Role: role, Founders: []netip.AddrPort{netip.MustParseAddrPort("198.51.100.2:7400")},
			Setting: joining.Setting{Domain: "ims.test"}}.Text()
		a, err := answer("cluster: " + choice + "\nfingerprint: 0000-0000-0000-0000-0000\nadministrator: root\ntoken: " + text)
		if err != nil {
			t.Fatal(err)
		}
		if cfg, err := config.Parse("f", Config(a)); err != nil || !cfg.Witness() {
			t.Errorf("no witness: %s%v", Config(a), err)
		}
		m := Machine{Check: func(*config.Config) []checkup.Finding { return nil }}
		if got := fmt.Sprint(m.review(a).Text); !strings.Contains(got, "holds the cluster's secrets") {
			t.Errorf("the review says %s", got)
		}
	}
}
