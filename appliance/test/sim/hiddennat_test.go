//go:build !race || soak

package sim

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

// The phone writes its router's address into each REGISTER but the first.
func TestAPhoneThatHidesItsNATIsRelayed(t *testing.T) {
	for name, event := range map[string]func(*chainStage){
		"its registration expires in a power loss, and then it dials": func(s *chainStage) {
			s.all[0].powerOff()
			time.Sleep(11 * time.Minute)
			s.all[0].boot()
			time.Sleep(time.Minute)
			s.act("21 dial 22", "21 cancel")
		},
		"its router gives it another port": func(s *chainStage) {
			s.net.Rebind(netip.MustParseAddr("192.168.1.2"))
			s.agents["21"].Register()
			time.Sleep(time.Second)
		},
	} {
		for _, site := range []string{"site: nodes=1", "site: office nodes=1"} {
			t.Run(name+", "+site, func(t *testing.T) {
				withSite(t, site+"\n21: nat=outer ports=changed", func(s *chainStage) {
					event(s)
					s.act("22 dial 21", "21 answer")
					if views := s.Listen(time.Second); !slices.Contains(views["21"].Tones, "22") || !slices.Contains(views["22"].Tones, "21") {
						s.t.Errorf("21 %v, and 22 %v", views["21"], views["22"])
					}
				})
			})
		}
	}
}
