package simulate

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const page = "../../../docs/reference/limits.md"

var update = flag.Bool("update", false, "write the calculated tables of "+page)

// A table of the page is found by its first two headings.
func TestThePageHasTheModelsFigures(t *testing.T) {
	stored, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	text := string(stored)
	for _, rows := range [][][]string{assumptionRows(), costRows(), demandRows(), planRows(), limitRows()} {
		old := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(line(rows[0][:2])) + `.*\n(\|.*\n)*`)
		if !old.MatchString(text) {
			t.Fatalf("%s has no table %s", page, line(rows[0]))
		}
		table := ""
		for _, row := range slices.Insert(rows, 1, slices.Repeat([]string{"---"}, len(rows[0]))) {
			table += line(row) + "\n"
		}
		text = old.ReplaceAllLiteralString(text, table)
	}
	if *update {
		if err := os.WriteFile(page, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if text != string(stored) {
		t.Errorf("%s differs from the model; run this test with -update", page)
	}
}

func line(cells []string) string    { return "| " + strings.Join(cells, " | ") + " |" }
func percent(share float64) string  { return fmt.Sprintf("%.3g %%", 100*share) }
func millis(d time.Duration) string { return fmt.Sprintf("%.3g ms", d.Seconds()*1000) }

func figure[T int | float64](n T) string {
	if n < 10 {
		return fmt.Sprintf("%.2g", float64(n))
	}
	s := fmt.Sprintf("%.0f", float64(n))
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

func assumptionRows() [][]string {
	l, m := Usual, Small
	return [][]string{
		{"assumption", "default", "flag"},
		{"a node", fmt.Sprintf("%g cores, %d GB, %s Mbit/s", m.Cores, m.Memory>>30, figure(m.Mbit)), "`--cores`, `--memory`, `--bandwidth`"},
		{"its relay", "in Go, with " + figure(m.Ports) + " ports", "`--kernel`, `--media-ports`"},
		{"a subscriber's busy hour", fmt.Sprintf("%g calls, %g registrations", l.Calls, l.Registrations), "`--calls`, `--registrations`"},
		{"the busiest minute", fmt.Sprintf("%g times the hour's mean", l.Peak), "`--peak`"},
		{fmt.Sprintf("calls that go to voicemail, for %d s", messageSeconds), percent(l.Voicemail), "`--voicemail`"},
		{"messages that a subscriber keeps", figure(l.Messages), "`--messages`"},
		{"the other calls last", fmt.Sprintf("%g minutes", l.Talk.Minutes()), "`--talk`"},
		{"of these, over a trunk", percent(l.Trunk), "`--trunk`"},
		{"of the rest, relayed", percent(l.Relayed), "`--relayed`"},
		{"of trunk and relayed calls, transcoded", percent(l.Transcoded), "`--transcoded`"},
	}
}

func costRows() [][]string {
	c := Measured
	core := func(share float64) string { return percent(share) + " of a core" }
	return [][]string{
		{"cost", "default", "source", "flag"},
		{"signalling of a call; a registration", millis(c.Call) + "; " + millis(c.Registration), "[measured](benchmarks.md#capacity-by-nodes) at five nodes", "`--call-cpu`, `--registration-cpu`"},
		{"a trunk call at the IBCF", millis(c.Trunk), "assumed: as a [call on one node](benchmarks.md#signalling)", "`--trunk-cpu`"},
		{"a relayed call: in Go; in the kernel", percent(c.Media.Go) + "; " + core(c.Media.Kernel), "[measured](benchmarks.md#the-media-relay), without a network card", "`--relay-cpu`, `--kernel-cpu`"},
		{"its transcoding", core(c.Media.Transcoded), "[measured](benchmarks.md#transcoding): Opus with G.711", "`--transcoding-cpu`"},
		{"a call at the media server", core(c.Media.Voicemail), "assumed: as a [member of a room](benchmarks.md#a-conference-room)", "`--voicemail-cpu`"},
		{"failure detection, for each other node", core(c.Peer), "[measured](#larger-clusters) at the leader", ""},
		{"heap of a user at its node", figure(int(c.User)) + " bytes", "[measured](#memory-and-disk-of-a-user)", "`--user-bytes`"},
	}
}

var pageSizes = []int{1000, 100_000, 10_000_000}

func withKernel(m Machine) Machine {
	m.Kernel = true
	return m
}

func demandRows() [][]string {
	rows := [][]string{{"subscribers", "calls/s", "registrations/s", "relayed calls", "of these: trunk; transcoded; voicemail", "Mbit/s each way", "cores for media: Go; with the kernel"}}
	for _, n := range pageSizes {
		p, kernel := Capacity(n, MaxNodes, Usual, Small, Measured), Capacity(n, MaxNodes, Usual, withKernel(Small), Measured)
		m := p.Media
		rows = append(rows, []string{figure(n), figure(p.Calls), figure(p.Registrations), figure(m.Relayed),
			figure(m.Trunk) + "; " + figure(m.Transcoded) + "; " + figure(m.Voicemail), figure(m.Mbit), figure(m.Cores) + "; " + figure(kernel.Media.Cores)})
	}
	return rows
}

func planRows() [][]string {
	rows := [][]string{{"flags"}}
	for _, n := range pageSizes {
		rows[0] = append(rows[0], figure(n)+" subscribers")
	}
	add := func(flags string, l Load, m Machine) {
		row := []string{flags}
		for _, n := range pageSizes {
			p := Capacity(n, MaxNodes, l, m, Measured)
			cell := fmt.Sprintf("%d nodes (%s)", p.Nodes, p.Limits[0].What)
			if p.Cells > 1 {
				cell = fmt.Sprintf("%d clusters of %s", p.Cells, cell)
			}
			row = append(row, cell)
		}
		rows = append(rows, row)
	}
	large, direct := withKernel(Small), Usual
	large.Cores, large.Mbit, large.Ports, direct.Traffic = 16, 10_000, 30_000, Traffic{}
	add("none", Usual, Small)
	add("`--kernel`", Usual, withKernel(Small))
	add("`--kernel --cores 16 --bandwidth 10000 --media-ports 30000`", Usual, large)
	add("signalling alone: `--relayed 0 --trunk 0 --voicemail 0`", direct, Small)
	return rows
}

func limitRows() [][]string {
	reasons := map[string]string{
		"CPU":                        "of the busiest node, which has the IBCF and a dead partner's load",
		"media ports":                fmt.Sprintf("up to %d for a call, from `media.ports` at each service address", portsOfCall),
		"bandwidth":                  fmt.Sprintf("%.0f kbit/s each way for a G.711 call", mbitOfCall*1000),
		"transcoding":                "gets half of a node's cores",
		"voicemail calls":            "the default `voicemail.max_calls`, with a worker on each node",
		"voicemail storage":          "`voicemail.storage_mb` at its maximum. The audio is spread; one pair lists it, in 3 kB of memory a message",
		"trunk calls at the IBCF":    fmt.Sprintf("one process has them all: %s, with those that ended in the last %d s", figure(maxTrunkCalls), trunkLinger),
		"phones at one front":        "a million flows, including those of a dead partner",
		"subscribers of one cluster": "a fixed limit; each process holds the whole state",
		"memory":                     "the cluster state is in two processes of every node; the records are spread. Calls are not counted",
	}
	rows := [][]string{{"limit", "3 nodes", "9", "32", "reason"}}
	for _, limit := range Limits(3, Usual, Small, Measured) {
		row := []string{limit.What}
		for _, nodes := range []int{3, 9, 32} {
			all := Limits(nodes, Usual, Small, Measured)
			row = append(row, figure(all[slices.IndexFunc(all, func(l Limit) bool { return l.What == limit.What })].Subscribers/1000))
		}
		rows = append(rows, append(row, reasons[limit.What]))
	}
	return rows
}
