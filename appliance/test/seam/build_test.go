package seam

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

// insertion is a line that is added to a source file after the line that contains
// an anchor.
type insertion struct{ anchor, line string }

// toyEdits is everything that the toy kind changes in existing files.
var toyEdits = map[string][]insertion{
	"controller/state/kind.go": {
		{"{SCSCF, 's',", `{"toy", 'y', Replicated | ReportsCalls, Version},`},
	},
	"appliance/kinds/kinds.go": {
		{`"bellwether/appliance/config"`, `"bellwether/appliance/test/seam/testdata/toy"`},
		{"return []role.Kind{", `toy.Kind(cfg.Cluster.Address.Addr()),`},
	},
}

// buildWithToy returns the path of the program with toyEdits applied.
func buildWithToy(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	replace := map[string]string{}
	for name, insertions := range toyEdits {
		path, err := filepath.Abs(filepath.Join("..", "..", "..", name))
		must(t, err)
		source, err := os.ReadFile(path)
		must(t, err)
		text := string(source)
		for _, in := range insertions {
			if n := strings.Count(text, in.anchor); n != 1 {
				t.Fatalf("%s contains %s %d times, want once", name, in.anchor, n)
			}
			before, after, _ := strings.Cut(text, in.anchor)
			text = before + in.anchor + strings.Replace(after, "\n", "\n"+in.line+"\n", 1)
		}
		replace[path] = filepath.Join(dir, filepath.Base(name))
		must(t, os.WriteFile(replace[path], []byte(text), 0o600))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	must(t, err)
	file := filepath.Join(dir, "overlay.json")
	must(t, os.WriteFile(file, overlay, 0o600))
	binary, err := e2e.Build("-overlay", file)
	must(t, err)
	return binary
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
