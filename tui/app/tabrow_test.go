package app

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/admin"
	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/viewtest"
)

// TestTheTabRow of each mode names all pages of the current section in full from 80 columns on.
func TestTheTabRow(t *testing.T) {
	full := viewtest.Small().Status
	full.Trunks, full.Workers = 1, append(full.Workers, api.Worker{Kind: "webcall"}, api.Worker{Kind: "pn"})
	standalone := api.Status{Nodes: []api.Node{{Address: "127.0.0.1:7400"}}, Workers: []api.Worker{{Kind: "webcall"}}}
	pn := Config{Client: inMemory(t, admin.Handler(new(admintest.Source))), Ring: viewtest.NewRing(5, 0), Voicemail: viewtest.NewVoicemail()}
	var got strings.Builder
	for _, m := range []Model{newWindow(t, nil, &full).m, New(t.Context(), pn), newWindow(t, nil, &standalone).m} {
		for _, m.w = range []int{60, 80, 120, 160} {
			var rows []string
			for _, m.tab = range m.listed() {
				row := draw.Plain(tabLine(m.places()))
				if draw.Width(row) > m.w || m.w >= 80 && !strings.Contains(row, m.tabs[m.tab].key+" "+m.tabs[m.tab].label) {
					t.Errorf("%s at %d columns: %q", m.tabs[m.tab].label, m.w, row)
				}
				rows = append(rows, fmt.Sprintf("%3d %s\n", m.w, strings.TrimRight(row, " ")))
			}
			got.WriteString(strings.Join(slices.Compact(rows), ""))
		}
		got.WriteString("\n")
	}
	const file = "testdata/tabrow.txt"
	if flag.Lookup("update").Value.String() == "true" {
		if err := os.WriteFile(file, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(file); err != nil || got.String() != string(want) {
		t.Errorf("got\n%swant (%v; -update writes it)\n%s", &got, err, want)
	}
}

func TestAKeyOpensAPageOfAFoldedSection(t *testing.T) {
	w := sit(t, "")
	w.shows("7 System…")
	w.hides("9 Settings")
	w.press("9")
	w.shows("9 Settings", "─ Settings ─")
}
