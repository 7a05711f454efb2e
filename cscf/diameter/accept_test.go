package diameter

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/cscf/diameter/diametertest"
)

func TestStalledHandshakes(t *testing.T) {
	inBubble(t, "unlisted addresses leave room for a listed one", func(t *testing.T, network *diametertest.Network) {
		s := startServer(t, network, "hss1", first, func(c *Config) { c.Peers = append(c.Peers, Peer{Host: "anywhere", TLS: true}) })
		for i := range maxHandshakes + 1 {
			if _, err := network.Dialer(fmt.Sprint("192.0.2.", i))(t.Context(), first); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		wantAnswer(t, startClient(t, network), "hss1", time.Second)
		if got := s.Refused(); got != 1 {
			t.Errorf("%d connections are refused, want 1", got)
		}
	})
}
