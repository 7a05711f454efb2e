package cscftest_test

import (
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cscftest"
	"bellwether/cscf/service/release"
	"bellwether/media/relay"
	"bellwether/media/relay/control"
	"bellwether/media/relay/session"
)

// crowdedGateway opens no socket, and while busy finds every port in use.
type crowdedGateway struct {
	*relay.Gateway
	busy    atomic.Bool
	running sync.Map
}

func (g *crowdedGateway) Put(s session.Session) error {
	if g.busy.Load() {
		return session.ErrPortInUse
	}
	g.running.Store(s.ID, true)
	return nil
}

func (g *crowdedGateway) Report(id string) (session.Report, bool) {
	_, ok := g.running.Load(id)
	return session.Report{ID: id}, ok
}

func (c *ims) followWith(g control.Gateway) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		control.Run(ctx, control.Config{
			Node: "a", Gateway: g, State: c.State, Log: slog.New(slog.DiscardHandler), Bound: func() []netip.AddrPort { return nil },
			Wait: func(context.Context, func(*state.State) bool) (*state.State, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			},
			Query: func(_ context.Context, group state.GroupID, query []byte) ([]byte, error) {
				if group == 1 {
					return c.p[0].Queries().Respond(context.Background(), query)
				}
				<-ctx.Done()
				return nil, ctx.Err()
			},
		})
	})
	return func() { cancel(); wg.Wait() }
}

func TestACallWhosePortAnotherProgramHas(t *testing.T) {
	for _, kind := range []string{"two S-CSCFs", "outgoing", "incoming"} {
		for _, tt := range []struct {
			name                     string
			atOffer, afterwards, end bool
		}{
			{"ends", true, true, true},
			{"goes on if the port comes free", true, false, false},
			{"goes on with the sockets that it has", false, true, false},
		} {
			runTrunks(t, kind+", "+tt.name, func(t *testing.T, c *ims) {
				caller, callee, uri := c.parties(kind, relayedTrunk)
				c.Apply(state.Command{Set: &state.Set{Name: state.MediaRelaySetting, Value: state.RelayAlways}})
				g := &crowdedGateway{Gateway: relay.New(relay.Config{})}
				g.busy.Store(tt.atOffer)
				defer c.followWith(g)()
				invite := offers(caller, uri)
				c.Sleep(100 * time.Millisecond)
				g.busy.Store(true)
				answers(caller, callee, invite)
				c.Sleep(4 * time.Second)
				g.busy.Store(tt.afterwards)
				c.Sleep(4 * time.Second)
				for _, p := range []*cscftest.Phone{caller, callee} {
					if tt.end {
						p.Answer(wantText(t, p.Expect(0, "BYE"), release.NoMediaPort), 200)
					} else {
						p.Silent()
					}
				}
				if tt.end {
					c.wantCause(t, release.NoMediaPort)
				}
			})
		}
	}
}
