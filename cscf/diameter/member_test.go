package diameter

import (
	"context"
	"strings"
	"testing"
	"time"

	"bellwether/cscf/diameter/diametertest"
)

func TestAMemberHasItsOwnHostIfTheSharedOneIsRefused(t *testing.T) {
	member := func(c *Config) {
		c.Member, c.Peers = "n2", []Peer{{Host: "hss1", Connect: []string{first}, Commands: []Command{LocationInfo}}}
		c.Handle = func(_ context.Context, _ string, m *Message) *Message { return c.Answer(m, Success) }
	}
	for _, host := range []string{"cscf", "n2.cscf"} {
		inBubble(t, "the peer lists "+host, func(t *testing.T, network *diametertest.Network) {
			s := startServer(t, network, "hss1", first, func(c *Config) {
				c.Peers = append(c.Peers, c.Peers[0])
				c.Peers[0].Host, c.Peers[2].Host = host, "n2.cscf"
			})
			client := startClient(t, network, member)
			time.Sleep(time.Minute)
			wantAnswer(t, client, "hss1", time.Second)
			if got := s.last.Load().Text(OriginHost); got != host {
				t.Errorf("the request is from %s", got)
			}
			for to, want := range map[string]Result{"cscf": Success, "n1.cscf": Success, "n2.cscf": Success, "n2.other": UnableToDeliver} {
				answer, err := s.Request(t.Context(), []string{host}, lir(DestinationHost.Text(to)))
				if err != nil || answer.Result() != want || answer.Text(OriginHost) != host {
					t.Errorf("a request for %s gets %v, %v", to, answer, err)
				}
			}
		})
	}
	inBubble(t, "the status names both refusals", func(t *testing.T, network *diametertest.Network) {
		startServer(t, network, "hss1", first, func(c *Config) { c.Peers[0].Host = "n1.cscf" })
		if got := startClient(t, network, member).Peers()[0]; got.State != Down || !strings.Contains(got.Error, "; as n2.cscf: the peer sent CEA 3010") {
			t.Errorf("got %+v", got)
		}
	})
}

func TestAPeerMayHaveAnyHost(t *testing.T) {
	inBubble(t, "it is known by its label", func(t *testing.T, network *diametertest.Network) {
		startServer(t, network, "hss.localdomain", first)
		wantAnswer(t, startClient(t, network, func(c *Config) { c.Peers[0].AnyHost = true }), "hss.localdomain", time.Second)
	})
}
