package app

import (
	"fmt"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/viewtest"
)

func TestTheSelectedSettingIsDescribedInFull(t *testing.T) {
	src := &admintest.Source{State: viewtest.Small().Status}
	for n := range 40 {
		src.SettingOf = append(src.SettingOf, api.Setting{
			Name: fmt.Sprintf("ha.limit_%02d", n), Default: true, Otherwise: "6", Low: 1, High: 1000,
			Text: strings.Repeat("a long description ", 8) + fmt.Sprintf("end-of-%02d", n),
		})
	}
	for _, size := range []tea.WindowSizeMsg{{Width: 60, Height: 20}, {Width: 80, Height: 24}, {Width: 120, Height: 40}} {
		w := newWindow(t, admintest.Serve(t, src), &src.State)
		w.tell(size)
		w.follow("`9`")
		for n := range src.SettingOf {
			w.shows(fmt.Sprintf("▶ ha.limit_%02d", n), fmt.Sprintf("end-of-%02d", n))
			w.press("down")
		}
	}
}
