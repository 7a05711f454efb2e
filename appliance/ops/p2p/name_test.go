package p2p

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/ring"
)

// hasNames checks the names of the PNs that one lists; "-" stands for none.
func (n *node) hasNames(t *testing.T, want string) {
	t.Helper()
	time.Sleep(time.Minute)
	r, err := n.Client.Ring(t.Context())
	var got []string
	for _, m := range r.PNs {
		got = append(got, strings.Replace(r.Names().Of(m.Address), m.Address, "-", 1))
	}
	if err != nil || strings.Join(got, " ") != want {
		t.Fatalf("the PNs are %q, %v; want %s", got, err, want)
	}
}

func TestAPNWithoutANameTakesItsMachinesIfThatIsFree(t *testing.T) {
	simulateWAN(t, 4, func(t *testing.T, w *wan) {
		for i, host := range []string{"Berlin.example.org", "berlin", "localhost", "4_ship"} {
			w.restart(t, i, host)
			time.Sleep(time.Minute)
		}
		w.pns[2].hasNames(t, "berlin - - -")
		w.restart(t, 0, "other")
		w.restart(t, 3, "ship")
		w.pns[2].hasNames(t, "berlin - - ship")

		w.cut(2)
		w.restart(t, 1, "debian")
		w.restart(t, 2, "debian")
		time.Sleep(time.Minute)
		w.net.Restore()
		time.Sleep(time.Minute)
		if r, err := w.pns[0].Client.Ring(t.Context()); err != nil || r.PNs[1].Name+r.PNs[2].Name != "debian" && r.PNs[1].Name+r.PNs[2].Name != "" {
			t.Errorf("after a heal the names are %v, %v", r.Names(), err)
		}
	})
}

func TestANewMachineTakesTheNameOfARemovedOne(t *testing.T) {
	simulate(t, func(t *testing.T) {
		holder := newRing(t, 1)[0]
		join := func(name string) *node {
			return startOn(t, Node{Dir: newDir(t), Machine: machineOf(t), Name: name}, settingsOf(t, holder.newToken(t)))
		}
		lost := join("munich")
		operate(t, lost).set("dial.country", "DE")
		must(t, lost.SetPN(t.Context(), "munich", api.PNSettings{AreaCode: new("089")}))
		lost.stop()
		next := join("munich")
		refusedAs(t, adminOf(t, next).SetPN(t.Context(), next.Address.String(), api.PNSettings{Name: new("munich")}), api.Conflict, "has the name munich")
		holder.change(t, lost.to(api.RemovePNOp))
		time.Sleep(2 * time.Second)
		must(t, adminOf(t, next).SetPN(t.Context(), next.Address.String(), api.PNSettings{Name: new("munich")}))
		time.Sleep(2 * time.Second)
		r, err := holder.Client.Ring(t.Context())
		must(t, err)
		if p, err := ring.Find(r, "munich"); err != nil || p.Address != string(next.Peer()) || p.AreaCode != "89" {
			t.Errorf("munich is %+v, %v", p, err)
		}
	})
}
