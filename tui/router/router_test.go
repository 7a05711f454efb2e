package router_test

import (
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/router"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// flooded is a cluster in which n1 is idle, n2 has been shedding for 15 s, and n3 is down.
func flooded() view.Context {
	c := viewtest.Troubled()
	c.Status.Nodes[0].Router = &api.Router{Executors: 16}
	c.Status.Nodes[1].Router = &api.Router{Executors: 128, Occupancy: 0.63, DelayMS: 412, Refused: map[string]uint64{"invite": 17, "subscribe": 4921, "message": 312}}
	c.Status.Nodes[2].Router = nil
	for i, s := range c.History[len(c.History)-15:] {
		s.Nodes["n2"] = api.NodeSample{Executors: min(128, 16<<i), DelayMS: 20 + 28*float64(i), Shed: 50 * float64(i)}
	}
	return c
}

func TestPictures(t *testing.T) {
	c := flooded()
	s, _ := viewtest.Fold(t, router.New(), &c, viewtest.Press("down"))
	viewtest.Golden(t, "flooded", s, c)
	viewtest.Check(t, router.New(), view.Context{})
}

func TestThePanelsFollowTheSelectedNode(t *testing.T) {
	s := viewtest.Open(t, router.New(), flooded())
	s.Shows("● normal", "✗ shedding", "✗ down", "Shed by class · n1", "Queue delay · n1")
	if got := strings.Join(s.Lines(), "\n"); strings.Contains(got, "4921") {
		t.Errorf("n1 shows what n2 shed:\n%s", got)
	}
	s.Do(viewtest.Point("shedding")).Shows("Shed by class · n2", "4921", "5250", "─ 412 ms ─", "─ 128 ─", "─ 700 ─")
	s.Do(viewtest.Press("down")).Shows("Queue delay · n3", "─ no data ─")
}

func TestAClassOfANewerNodeIsListed(t *testing.T) {
	c := flooded()
	c.Status.Nodes[0].Router.Refused = map[string]uint64{"options": 777}
	viewtest.Open(t, router.New(), c).Shows("options")
}

func TestThePanelsFillTheWindow(t *testing.T) {
	for _, c := range []view.Context{flooded(), viewtest.Large()} {
		for _, at := range []viewtest.Size{{Width: 60, Height: 13}, {Width: 80, Height: 21}, {Width: 120, Height: 37}, {Width: 240, Height: 57}} {
			lines := viewtest.Lines(router.New(), c, at)
			for _, l := range lines {
				if len(lines) != at.Height || len([]rune(l)) != at.Width {
					t.Fatalf("%v is not filled:\n%s", at, strings.Join(lines, "\n"))
				}
			}
		}
	}
}

func TestOddNamesStayText(t *testing.T) {
	c := flooded()
	c.Status.Nodes = nil
	shed := map[string]uint64{}
	for _, odd := range viewtest.Odd {
		shed[odd] = 1
		c.Status.Nodes = append(c.Status.Nodes, api.Node{Name: odd, Router: &api.Router{Occupancy: 40, Refused: shed}})
	}
	viewtest.Check(t, router.New(), c)
}
