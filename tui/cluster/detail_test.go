package cluster_test

import (
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/cluster"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// words are the lines of a screen with single spaces.
func words(s view.Screen, c view.Context, at viewtest.Size) string {
	lines := viewtest.Lines(s, c, at)
	for i, l := range lines {
		lines[i] = strings.Join(strings.Fields(l), " ")
	}
	return strings.Join(lines, "\n")
}

func TestTheDetailIsThePageOfTheSelectedRow(t *testing.T) {
	for want, list := range map[string]view.Screen{"s3": cluster.NewWorkers(), "n3": cluster.NewNodes()} {
		c := viewtest.Troubled()
		list, asks := viewtest.Fold(t, list, &c, viewtest.Press("G"), viewtest.Press("enter"))
		if title, _ := list.(view.Detailer).Detail(&c, 46, 30); title != want {
			t.Errorf("the detail is titled %q, want %s", title, want)
		}
		for _, at := range []viewtest.Size{{Width: 46, Height: 35}, {Width: 76, Height: 13}} {
			got := viewtest.Lines(viewtest.Detail(list), c, at)
			page := viewtest.Lines(asks[0].(view.Open).Screen, c, at)
			for i := range page {
				page[i] = strings.Replace(page[i], "▶", " ", 1) // only the page has a selection
			}
			if !slices.Equal(got, page) {
				t.Errorf("the detail is\n%s\nthe page is\n%s", strings.Join(got, "\n"), strings.Join(page, "\n"))
			}
			if at.Height > 20 && (len(got) != at.Height || !strings.HasPrefix(got[len(got)-1], "╰")) {
				t.Errorf("the chart does not fill the height:\n%s", strings.Join(got, "\n"))
			}
		}
		if title, _ := list.(view.Detailer).Detail(&view.Context{}, 46, 30); title != "" {
			t.Errorf("an empty cluster has the detail %q", title)
		}
	}
}

func TestAWorkerShowsItsPairAndItsOwnAlarms(t *testing.T) {
	c := viewtest.Troubled()
	for _, tt := range []struct {
		worker      string
		want, lacks []string
	}{
		{"s1", []string{"● active", "s1 on n1", "⇄", "s2 on n2", "● in sync", "lag 0"}, []string{"has no standby"}},
		{"s2", []string{"s3 on n3", "✗ down", "lag 12", "the clock of n2"}, []string{"has no standby"}},
		{"s3", []string{"▲ failed over → s1", "s1 on n1", "▲ no standby", "s3 has no standby", "node n3"}, []string{"⇄", "clock"}},
	} {
		got := words(cluster.NewPair(tt.worker), c, viewtest.Sizes[0])
		for _, text := range slices.Concat(tt.want, tt.lacks) {
			if strings.Contains(got, text) != slices.Contains(tt.want, text) {
				t.Errorf("%s: wrong about %q:\n%s", tt.worker, text, got)
			}
		}
	}
}

func TestANodeShowsItsOwnOffload(t *testing.T) {
	c := viewtest.Small()
	c.Status.Node, c.Status.Offload = "n1", &api.Offload{State: api.OffloadOn, Streams: 4}
	c.Status.Alarms = []api.Alarm{{Code: "offload_unavailable:n3", Severity: "warning", Node: "n3", Text: "bpf() is not permitted"}}
	texts := map[string]string{"g": "RTP offload on, 4 streams in the kernel", "G": "bpf() is not permitted"} // of the first node and the last
	for key, want := range texts {
		_, asks := viewtest.Fold(t, cluster.NewNodes(), &c, viewtest.Press(key), viewtest.Press("enter"))
		got := words(asks[0].(view.Open).Screen, c, viewtest.Sizes[0])
		for _, text := range texts {
			if strings.Contains(got, text) != (text == want) {
				t.Errorf("wrong about %q:\n%s", text, got)
			}
		}
	}
}

func TestANodeCountsTheUsersThatItServesAfterAFailover(t *testing.T) {
	c := viewtest.Troubled()
	c.Status.Nodes[0].CPU, c.Status.Nodes[2].CPU, c.Status.Nodes[2].Memory = 0.58, 0, 0
	got := words(cluster.NewNodes(), c, viewtest.Sizes[0])
	for _, want := range []string{"n1 ● up leader 6 (3 own) 628 628 58 %", "n3 ✗ down follower 0 of 3 0 0 - 192.0.2.103 → n1"} {
		if !strings.Contains(got, want) {
			t.Errorf("there is no %q in\n%s", want, got)
		}
	}
}

func TestAClickSelectsAWorkerOnThePageOfItsNode(t *testing.T) {
	c := viewtest.Small()
	_, asks := viewtest.Fold(t, cluster.NewNode("n2"), &c, viewtest.Point("i2"), viewtest.Press("enter"))
	if got := asks[0].(view.Open).Screen.Title(); got != "i2" {
		t.Errorf("enter opens %s, want i2", got)
	}
}

//test:long
func TestOddNamesStayTextInTheDetails(t *testing.T) {
	for _, odd := range []string{strings.Join(viewtest.Odd, ""), viewtest.Odd[1]} {
		c := viewtest.Small()
		c.History = c.History[:20]
		c.Status.Nodes = []api.Node{{
			Name: odd, Address: odd, Service: odd, Holder: odd, Version: odd, Router: &api.Router{Refused: map[string]uint64{odd: 1}},
		}}
		c.Status.Workers = []api.Worker{{ID: odd, Kind: odd, Node: odd, Serving: odd, Standby: odd, Mode: odd, Services: []string{odd}, Lag: 1 << 60}}
		c.Status.Alarms = []api.Alarm{{Node: odd, Severity: odd, Text: odd}, {Node: odd, Text: odd}}
		viewtest.Check(t, viewtest.Detail(cluster.NewWorkers()), c)
		viewtest.Check(t, viewtest.Detail(cluster.NewNodes()), c)
	}
}

// BenchmarkKey is a key and the drawing of list and detail, with 64 workers at 200x50.
func BenchmarkKey(b *testing.B) {
	for _, s := range []view.Screen{cluster.NewWorkers(), cluster.NewNodes()} {
		b.Run(s.Title(), func(b *testing.B) {
			c := viewtest.Large()
			c.Split = true
			for b.Loop() {
				next, _ := viewtest.Fold(b, s, &c, viewtest.Press("down"))
				next.View(&c, 114, 45)
				next.(view.Detailer).Detail(&c, 80, 45)
			}
		})
	}
}

func TestChartsFillTheRoomBelowAListThatHasItsDetailBeside(t *testing.T) {
	at := viewtest.Size{Width: 65, Height: 35}
	for _, tt := range []struct {
		list view.Screen
		last string
	}{{cluster.NewWorkers(), "Load · s3"}, {cluster.NewNodes(), "CPU · n3"}} {
		c := viewtest.Small()
		if got := words(tt.list, c, at); strings.Contains(got, tt.last) {
			t.Errorf("charts take the room of the detail below the list:\n%s", got)
		}
		c.Split = true
		if got := words(tt.list, c, at); !strings.Contains(got, tt.last) || strings.Count(got, "\n") != at.Height-1 {
			t.Errorf("the charts do not fill the room:\n%s", got)
		}
		c.Status.Nodes[0].Name, c.Status.Workers[0].ID, c.History = viewtest.Odd[0], viewtest.Odd[0], c.History[:20]
		viewtest.Check(t, tt.list, c)
	}
}
