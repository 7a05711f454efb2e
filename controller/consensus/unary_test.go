package consensus

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"testing"

	"bellwether/controller/consensus/unary"
	"bellwether/controller/state"
)

func TestCallsDoNotUseHTTP(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		from := c.running["n1"]
		for node, want := range map[string]string{"n2": "n1 ", "n3": "n1 "} {
			c.running[node].Mux().HandleFunc("POST /proto", func(w http.ResponseWriter, r *http.Request) {
				answer(w, PeerNode(r)+" "+r.Proto, nil)
			})
			var got string
			if err := from.call(c.ctx(), from.urgent, node, "/proto", nil, &got); err != nil || got != want {
				t.Errorf("%s: %q, %v; want %q", node, got, err, want)
			}
			if err := from.call(c.ctx(), from.urgent, node, "/none", nil, &got); !errors.Is(err, ErrNoSuchPath) {
				t.Errorf("%s: %v", node, err)
			}
		}
	})
}

func TestOnlyAControllerMayProposeByACall(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 1, nil)
		other := c.listen("w1", "127.0.0.1:0")
		defer func() { _ = other.Close() }()
		client := unary.NewClient(t.Context(), 1, func(ctx context.Context) (net.Conn, error) {
			return other.Dial(ctx, c.members[0].Addr, "n1", unaryProtocol)
		})
		for path, want := range map[string]int{proposePath: http.StatusForbidden, "": http.StatusTemporaryRedirect} {
			if status, _, err := client.Post(c.ctx(), path, []byte{0x80}); status != want {
				t.Errorf("%q: %d, %v; want %d", path, status, err, want)
			}
		}
	})
}

func TestReservationsAndProposalsDoNotShareAQueue(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 3, nil)
		c.populate(1)
		leader, from := c.leader(), c.followers()[0]
		ctx, release := context.WithCancel(t.Context())
		var calls sync.WaitGroup
		defer calls.Wait()
		defer release()
		arrived := make(chan struct{}, from.client.unaryConns)
		leader.Mux().HandleFunc("POST /slow", func(http.ResponseWriter, *http.Request) {
			arrived <- struct{}{}
			<-ctx.Done()
		})
		for range cap(arrived) {
			calls.Go(func() { _ = from.call(ctx, from.client, leader.cfg.Node, "/slow", nil, nil) })
			select {
			case <-arrived:
			case <-c.ctx().Done():
				t.Fatal("a request has not reached the leader")
			}
		}
		if _, err := from.Reserve(c.ctx(), state.SCSCF, "u@d"); err != nil {
			t.Error(err)
		}
	})
}
