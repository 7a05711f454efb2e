package trunks

import (
	"os"
	"path/filepath"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestRoutesAreImportedAfterAPreview(t *testing.T) {
	node := admintest.Serve(t, new(admintest.Source))
	file := filepath.Join(t.TempDir(), "prices.csv")
	open := func(content string) *viewtest.Session {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return submit(t, node, press("o"), press("I"), text(file), enter, text("acme"), enter, press("right"))
	}
	open("prefix,rate\n4").Shows("line 2: there are 1 columns")
	s := open("prefix,rate\n4474-4475,0.01\n")
	s.Shows("2 routes added", "ignored columns: rate", "remove out +49: trunk acme", "add out +4475: trunk acme")
	viewtest.Golden(t, "import", s.Screen, s.Context)
	drive(t, node, press("o")).Shows("+49")
	for _, m := range []view.Msg{press("right"), enter} {
		next, asks := viewtest.Fold(t, s.Screen, &s.Context, m)
		s.Screen, _ = viewtest.Answer(t, next, &s.Context, node, asks)
	}
	drive(t, node, press("o")).Shows("+4474", "+4475")
}
