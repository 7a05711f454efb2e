package torture

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEveryClassHasAMessage(t *testing.T) {
	sections := map[string]bool{}
	for _, c := range classes {
		sections[c.Section] = true
		if own[c.Name].start == "" {
			t.Errorf("class %s has no message", c.Name)
		}
	}
	if len(sections) != 49 || len(own) != len(classes) {
		t.Errorf("%d sections, want 49; %d messages, want %d", len(sections), len(own), len(classes))
	}
}

func TestPublishedReadsAFolder(t *testing.T) {
	top := t.TempDir()
	dir := filepath.Join(top, "rfc4475")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	refused := func(dir, want string) {
		t.Helper()
		if _, err := Published(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Published(%q): got %v, want an error with %q", dir, err, want)
		}
	}
	refused("", "CORPUS=DIR")
	refused(dir, "no such file")

	must(os.Mkdir(dir, 0o755))
	want := Own()
	for _, m := range want {
		must(os.WriteFile(filepath.Join(dir, m.File+".dat"), m.Raw, 0o644))
	}
	for _, level := range []string{top, dir} {
		got, err := Published(level)
		if err != nil || len(got) != len(want) {
			t.Fatalf("Published(%q): %d messages, %v; want %d", level, len(got), err, len(want))
		}
		for i := range got {
			if got[i].Class != want[i].Class || !bytes.Equal(got[i].Raw, want[i].Raw) {
				t.Errorf("message %d is %s %q, want %s %q", i, got[i].Name, got[i].Raw, want[i].Name, want[i].Raw)
			}
		}
	}

	must(os.WriteFile(filepath.Join(dir, "extra.dat"), nil, 0o644))
	refused(top, "extra.dat has no expected outcome")
	must(os.Remove(filepath.Join(dir, want[3].File+".dat")))
	refused(top, want[3].File+".dat: no such file")
}
