package mesh_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"bellwether/controller/machine/virtual"
	"bellwether/controller/mesh"
	"bellwether/controller/mesh/meshtest"
)

func TestACloneFindsTheOriginal(t *testing.T) {
	const original, peer, elsewhere = "127.0.0.1:7400", "127.0.0.2:7400", "127.0.0.3:7400"
	for _, tt := range []struct {
		name         string
		originalRuns bool
		peerRuns     bool
		listedAt     string // where the clone's own list has the node
		former       string
		want         error
	}{
		{"it finds it by way of a member", true, true, elsewhere, "", mesh.ErrCloned},
		{"it finds it directly", true, false, original, "", mesh.ErrCloned},
		{"it finds it at its own former address", true, false, elsewhere, original, mesh.ErrCloned},
		{"a machine that has moved is no clone", false, true, original, original, nil},
		{"nor is one whose members are off", false, false, elsewhere, "", nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, virtual.OnOneHost(func(t *testing.T) {
				ca := meshtest.NewCA(t, "c1")
				config := func(node, addr, listedAt string) mesh.Config {
					cfg := ca.Config(t, node, addr)
					cfg.Machine, cfg.Members = virtual.MachineOf(t), []mesh.Member{{Name: "a", Addr: listedAt}, {Name: "b", Addr: peer}}
					return cfg
				}
				run := func(node, addr string) {
					m, err := mesh.Listen(config(node, addr, original))
					if err != nil {
						t.Fatal(err)
					}
					t.Cleanup(func() { _ = m.Close() })
				}
				if tt.originalRuns {
					run("a", original)
				}
				if tt.peerRuns {
					run("b", peer)
				}
				if err := mesh.CheckClone(t.Context(), config("a", elsewhere, tt.listedAt), tt.former); !errors.Is(err, tt.want) {
					t.Errorf("got %v, want %v", err, tt.want)
				}
			}))
		})
	}
}
