package directory

import (
	"strings"
	"testing"

	"bellwether/cscf/routing/home"
)

func TestEachFormOfAURINamesTheSameUser(t *testing.T) {
	p := &Directory{cfg: Config{Home: home.Network{Domain: "ring.test"}}}
	for want, uris := range map[string][]string{
		"sip:Bob@ring.test": {"sip:Bob@ring.test", "sips:Bob@ring.test", "sip:B%6fb@ring.test", "sip:Bob@RING.test:5070", "sip:Bob@192.0.2.1"},
		"sip:101@ring.test": {"sip:101@ring.test;user=phone", "sip:1-0.1@ring.test", "tel:101"},
		"":                  {"sip:Bob@other.test", "sip:ring.test", "Bob", "sip:" + strings.Repeat("b", 600) + "@ring.test"},
	} {
		for _, uri := range uris {
			if got := p.Identity(uri); got != want {
				t.Errorf("%.40s names %q, want %q", uri, got, want)
			}
		}
	}
}
