//go:build soak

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

// insertion is text that is added to a source file after an anchor. Text that
// begins with a line break is added at the end of the anchor's line.
type insertion struct{ anchor, text string }

// toyEdits is everything that the toy kind changes in existing files.
var toyEdits = map[string][]insertion{
	"controller/state/command.go": {
		{"const Version = ", "1 + "},
	},
	"controller/state/kind.go": {
		{"{SCSCF, 's',", "\n" + `{"toy", 'y', Replicated | ReportsCalls, Version},`},
	},
	"appliance/kinds/kinds.go": {
		{`"bellwether/appliance/config"`, "\n" + `"bellwether/appliance/test/seam/testdata/toy"`},
		{"return []role.Kind{", "\n" + `toy.Kind(cfg.Cluster.Address.Addr()),`},
	},
}

var toyBinary string

// buildWithToy returns the path of the program with toyEdits applied.
// It is built once; the tests of this package do not run in parallel.
func buildWithToy(t *testing.T) string {
	t.Helper()
	if toyBinary != "" {
		return toyBinary
	}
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
			at := strings.Index(text, in.anchor) + len(in.anchor)
			if strings.HasPrefix(in.text, "\n") {
				at += strings.IndexByte(text[at:], '\n')
			}
			text = text[:at] + in.text + text[at:]
		}
		replace[path] = filepath.Join(dir, filepath.Base(name))
		must(t, os.WriteFile(replace[path], []byte(text), 0o600))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	must(t, err)
	file := filepath.Join(dir, "overlay.json")
	must(t, os.WriteFile(file, overlay, 0o600))
	toyBinary, err = e2e.Build("-overlay", file)
	must(t, err)
	return toyBinary
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
