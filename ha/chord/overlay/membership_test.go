package overlay

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
)

// A join makes three connections: the greeting, the ring's call back, and the link.
func TestAJoinSurvivesTheLossOfAnyOfItsConnections(t *testing.T) {
	for lost := range int32(3) {
		t.Run(fmt.Sprint("connection ", lost+1), func(t *testing.T) {
			inNetwork(t, func(t *testing.T, w *network) {
				var dials atomic.Int32
				lossy := func(cfg *Config) {
					dial := cfg.Dial
					cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
						if dials.Add(1) == lost+1 {
							address = "nowhere"
						}
						return dial(ctx, network, address)
					}
				}
				founder, h := w.hosts[0], w.hosts[1]
				w.start(founder, "", lossy)
				w.put(founder, "a")
				w.start(h, string(founder.name), lossy)
				w.has(h, "a")
			})
		})
	}
}
