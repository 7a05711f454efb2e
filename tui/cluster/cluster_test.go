package cluster_test

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/cluster"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestTheClusterInPictures(t *testing.T) {
	for _, state := range []struct {
		name string
		view.Context
	}{{"in-order", viewtest.Small()}, {"troubled", viewtest.Troubled()}, {"large", viewtest.Large()}} {
		for _, s := range []view.Screen{cluster.NewWorkers(), cluster.NewNodes()} {
			viewtest.Golden(t, s.Title()+"-"+state.name, s, state.Context)
		}
	}
}

func TestAPairInPictures(t *testing.T) {
	for _, tt := range []struct {
		name, worker string
		view.Context
	}{{"in-order", "s1", viewtest.Small()}, {"troubled", "s3", viewtest.Troubled()}, {"limited", "i2", viewtest.Small()}} {
		c := tt.Context
		for c.Status.Workers[0].ID != tt.worker { // the first one is chosen
			c.Status.Workers = c.Status.Workers[1:]
		}
		if tt.name == "limited" {
			c.Status.Workers[0].Services = []string{"register", "message"}
		}
		_, asks := viewtest.Fold(t, cluster.NewWorkers(), &c, viewtest.Press("enter"))
		viewtest.Golden(t, "pair-"+tt.name, asks[0].(view.Open).Screen, tt.Context)
	}
}

func TestANodeInPictures(t *testing.T) {
	for _, tt := range []struct {
		name string
		view.Context
	}{{"in-order", viewtest.Small()}, {"troubled", viewtest.Troubled()}} {
		c := tt.Context
		n := &c.Status.Nodes[2]
		n.CPU, n.Memory, n.CertificateEnd, n.Service6 = 0.31, 84<<20, c.Now.Add(300*24*time.Hour), "2001:db8::103"
		n.Router = &api.Router{Executors: 16, Refused: map[string]uint64{"invite": 0}}
		if tt.name == "troubled" {
			n.Router = &api.Router{Executors: 128, Occupancy: 0.63, DelayMS: 412, Refused: map[string]uint64{"invite": 17, "subscribe": 4921, "message": 312, "dialog": 0}}
		}
		_, asks := viewtest.Fold(t, cluster.NewNodes(), &c, viewtest.Press("G"), viewtest.Press("enter"))
		s := asks[0].(view.Open).Screen
		viewtest.Golden(t, "node-"+tt.name, s, c)
		if _, asks = viewtest.Fold(t, s, &c, viewtest.Press("enter")); asks[0].(view.Open).Screen.Title() != "p3" {
			t.Errorf("enter asks for %v", asks)
		}
	}
}

// A key that can do nothing to a node says why, and is no hint.
func TestBothVersionsAreSeenOnASmallScreen(t *testing.T) {
	c := viewtest.Small()
	c.Status.Nodes[0].Version, c.Status.Nodes[0].Installed = "0.1.0", "0.1.1"
	if seen := strings.Join(cluster.NewNodes().View(&c, 80, 20), "\n"); !strings.Contains(seen, "0.1.0") || !strings.Contains(seen, "0.1.1") {
		t.Errorf("it shows:\n%s", seen)
	}
}

func TestWhatCanBeDoneToANode(t *testing.T) {
	c := viewtest.Troubled() // n1 leads, n3 is away
	drained := &c.Status.Nodes[1]
	drained.Holder = "n1"
	for i := range c.Status.Workers {
		if w := &c.Status.Workers[i]; w.Node == "n2" {
			w.Mode = "drained"
		}
	}
	for node, want := range map[int]map[string]string{
		0: {"D": "", "R": "n1 is not drained", "L": "n1 is already the leader", "d": ""},
		1: {"D": "n2 is already drained", "R": "", "L": "", "d": ""},
		2: {"D": "", "R": "n3 is down; start it first", "L": "n3 is down; start it first", "d": ""},
	} {
		s, _ := viewtest.Fold(t, cluster.NewNodes(), &c, viewtest.Press("g"))
		for range node {
			s, _ = viewtest.Fold(t, s, &c, viewtest.Press("down"))
		}
		for _, k := range s.Keys(&c) {
			if off, asked := want[k.On[0]]; asked && k.Off != off {
				t.Errorf("%s at node %d is off because of %q, want %q", k.On[0], node+1, k.Off, off)
			}
		}
	}
	s, _ := viewtest.Fold(t, cluster.NewNodes(), &c, viewtest.Press("down"))
	if _, asks := viewtest.Fold(t, s, &c, viewtest.Press("L")); asks[0] != (view.Plan{Request: api.PlanRequest{Kind: api.ControllerTransfer, Target: "n2"}}) {
		t.Errorf("L asks for %v", asks)
	}
}

// The busiest worker is found with two keys, and it stays chosen when another one
// becomes busier before the operator acts.
func TestTheBusiestWorkerIsFound(t *testing.T) {
	for _, s := range []view.Screen{cluster.NewWorkers()} {
		c := viewtest.Small()
		s, _ = viewtest.Fold(t, s, &c, viewtest.Press("s"), viewtest.Press("s"))
		calls := 1000
		c.Status.Workers[0].Calls = &calls
		_, asks := viewtest.Fold(t, s, &c, viewtest.Press("F"))
		if got := asks[0].(view.Plan).Request.Target; got != "s3" {
			t.Errorf("%s: %s is failed over", s.Title(), got)
		}
	}
}

// The help explains every column that does not explain itself.
func TestTheColumnsOfWorkersAreExplained(t *testing.T) {
	c := viewtest.Small()
	head := viewtest.Lines(cluster.NewWorkers(), c, viewtest.Size{Width: 200, Height: 9})[0]
	for _, x := range cluster.NewWorkers().Legend() {
		if !strings.Contains(head, x.Title) {
			t.Errorf("there is no column %s", x.Title)
		}
		head = strings.Replace(head, x.Title, "", 1)
	}
	if got := strings.Join(strings.Fields(head), " "); got != "WORKER KIND NODE" {
		t.Errorf("without explanation are %s", got)
	}
}

// TestTheSameKeysFindTheBusiestWorkerEachTime, however the list was sorted before and
// whatever was chosen on an earlier visit.
func TestTheSameKeysFindTheBusiestWorkerEachTime(t *testing.T) {
	for _, s := range []view.Screen{cluster.NewWorkers()} {
		c := viewtest.Small()
		c.Status.Workers[4].Users = 1000
		for range 3 {
			for keys, want := range map[string]string{"s": "i2", "ss": "s3"} {
				for _, k := range keys {
					s, _ = viewtest.Fold(t, s, &c, viewtest.Press(string(k)))
				}
				_, asks := viewtest.Fold(t, s, &c, viewtest.Press("F"))
				if got := asks[0].(view.Plan).Request.Target; got != want {
					t.Errorf("%s: after %s it is %s that is failed over, want %s", s.Title(), keys, got, want)
				}
				s, _ = viewtest.Fold(t, s, &c, view.Opened{}, viewtest.Press("S"), viewtest.Press("j"), view.Opened{})
			}
		}
	}
}

// A cluster whose names are odd, and one of which nothing is known yet.
func TestNamesCannotControlTheTerminal(t *testing.T) {
	c := viewtest.Troubled()
	for i, name := range viewtest.Odd {
		c.Status.Workers[i].ID, c.Status.Workers[i].Node, c.Status.Workers[i].Serving = name, name, name
		c.Status.Nodes[i%3].Name, c.Status.Nodes[i%3].Service, c.Status.Alarms[i%3].Text = name, name, name
	}
	for _, s := range []view.Screen{cluster.NewWorkers(), cluster.NewNodes()} {
		viewtest.Check(t, s, c)
		viewtest.Check(t, s, view.Context{})
	}
}
