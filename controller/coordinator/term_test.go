package coordinator

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/consensus"
	"bellwether/controller/hub"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/mesh"
	"bellwether/controller/mesh/meshtest"
	"bellwether/controller/state"

	"github.com/fxamacker/cbor/v2"
)

// controllers starts three controllers that answer lease requests with grant. They run in
// virtual time, since a slow machine elects no leader.
func controllers(t *testing.T, grant func(renewRequest) renewReply) (all []*consensus.Controller) {
	ca := meshtest.NewCA(t, "c1")
	var members []consensus.Member
	var meshes []*mesh.Mesh
	for i, name := range []string{"n1", "n2", "n3"} {
		cfg := ca.Config(t, name, fmt.Sprintf("127.0.0.%d:7000", i+1))
		cfg.Machine = virtual.MachineOf(t)
		m, err := mesh.Listen(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = m.Close() })
		meshes, members = append(meshes, m), append(members, consensus.Member{Name: name, Addr: m.Addr().String()})
	}
	for i, m := range members {
		ctl, err := consensus.Start(t.Context(), consensus.Config{
			Node: m.Name, ClusterID: "c1", DataDir: t.TempDir(), Members: members, Mesh: meshes[i], Machine: virtual.MachineOf(t),
			Init: &state.Init{ClusterID: "c1", Name: "test"}, Log: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ctl.Close() })
		ctl.Mux().HandleFunc("POST "+renewPath, func(w http.ResponseWriter, r *http.Request) {
			var q renewRequest
			_ = cbor.NewDecoder(r.Body).Decode(&q)
			_, _ = w.Write(rpc.Encode(grant(q)))
		})
		all = append(all, ctl)
	}
	return all
}

func TestAFollowerPassesOnNoGrantOfAnOlderTerm(t *testing.T) {
	synctest.Test(t, virtual.OnOneHost(func(t *testing.T) {
		// Index stands for the number of elections while the grant is under way.
		all := controllers(t, func(q renewRequest) renewReply {
			return renewReply{Granted: q.ChecksTerm && q.Followed.Term > 1, Term: q.Followed.Term - q.Msg.Index}
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for i, granted := 0, 0; granted < 5; i++ {
			o := &Coordinator{ctl: all[i%len(all)]}
			if reply, _ := o.request(ctx, renewRequest{}); reply.Granted {
				granted++
			}
			if reply, _ := o.request(ctx, renewRequest{Msg: rpc.RenewMsg{Index: 1}}); reply.Granted {
				t.Fatalf("a grant of term %d is passed on", reply.Term)
			}
			select {
			case <-ctx.Done():
				t.Fatal("no grant of the current term is passed on")
			case <-time.After(stepEvery):
			}
		}
	}))
}

func TestAFrontNotesOnlyTheLeaseThatItsOwnProcessTakesAtOnce(t *testing.T) {
	synctest.Test(t, virtual.OnOneHost(func(t *testing.T) {
		const refused = 99
		all := controllers(t, func(q renewRequest) renewReply {
			return renewReply{Granted: q.Msg.Index != refused, ValidMS: 800, Index: 7}
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, tt := range []struct {
			local bool
			index uint64
			want  int64
		}{{true, 7, 800}, {true, 6, 0}, {false, 7, 0}, {true, refused, 0}} {
			var noted int64
			var reply rpc.RenewReply
			for i := 0; ; i++ { // until a follower knows the leader
				o := &Coordinator{ctl: all[i%len(all)], now: func() time.Duration { return time.Hour }}
				o.OnGrant(func(_ *link.Conn, m rpc.LeaseMsg) { noted = m.ForMS })
				b, err := o.handleRenew(ctx, hub.Peer{Local: tt.local, Hello: &rpc.HelloMsg{}}, rpc.Encode(rpc.RenewMsg{Index: tt.index}))
				if err == nil && rpc.Decode(b, &reply) == nil {
					break
				}
				select {
				case <-ctx.Done():
					t.Fatal(err)
				case <-time.After(stepEvery):
				}
			}
			if noted != tt.want || reply.Noted != (tt.want != 0) {
				t.Errorf("%+v: the front notes %d ms, and answers %+v", tt, noted, reply)
			}
		}
	}))
}
