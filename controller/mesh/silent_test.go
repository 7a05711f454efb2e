package mesh_test

import (
	"testing"

	"bellwether/controller/mesh"
)

func TestAConnectionLeavesASilentRelayForAnyOtherWay(t *testing.T) {
	simulate(t, func(t *testing.T) {
		tr := newTriangle(t)
		cfg := config(t, tr.ca, "a", "127.0.0.21:0")
		cfg.Members = []mesh.Member{{Name: "b", Addr: tr.addr["a"]["b"]}, {Name: "c", Addr: tr.addr["a"]["c"]}, {Name: "d", Addr: "127.0.0.24:1"}}
		d, err := mesh.Dialer(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = d.Close() })
		tr.node["a"] = d
		for via, wantClosed := range map[string]bool{"": true, "d": true, "c": false} {
			d.Steer(map[string]string{"b": "c"})
			c, err := tr.ask(context5(t), "a", "b")
			if err != nil {
				t.Fatal(err)
			}
			d.Steer(map[string]string{"b": via})
			d.LeaveRelay("c")
			if _, err := c.Write([]byte("x")); (err != nil) != wantClosed {
				t.Errorf("now through %q: write: %v", via, err)
			}
			_ = c.Close()
		}
	})
}
