package ring

import (
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestPairsWithoutADirectLinkAreShown(t *testing.T) {
	s := open(t, viewtest.NewRing(5, 0))
	for one := 2; one <= 5; one++ {
		for other := one + 1; other <= 5; other++ {
			s.ring.Cuts = append(s.ring.Cuts, api.RingCut{One: viewtest.PN(one), Other: viewtest.PN(other), Via: viewtest.PN(1)})
		}
	}
	s.Do(view.Tick{}).Shows("● healthy", "No direct link", "6 pairs", "via A    B-C B-D B-E C-D C-E D-E")
	s.ring.Cuts[5].Via = ""
	s.Do(view.Tick{}, press("down")).Shows("▲ degraded", "no route D-E")
	viewtest.Golden(t, "cuts", s.Screen, s.Context)
}
