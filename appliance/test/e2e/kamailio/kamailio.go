// Package kamailio runs the SIP server Kamailio with a configuration that is made of templates.
package kamailio

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e/process"
)

// Configure copies a template into dir, and returns the copy's path. It replaces
// pairs of old and new text, and @DIR@, @MODULES@ and @CHILDREN@.
func Configure(t testing.TB, dir, template string, pairs ...string) string {
	t.Helper()
	text, err := os.ReadFile(template)
	if err != nil {
		t.Fatal(err)
	}
	modules, _ := filepath.Glob("/usr/lib/*/kamailio/modules")
	r := strings.NewReplacer(append([]string{"@DIR@", dir, "@MODULES@", strings.Join(modules, ":"), "@CHILDREN@", "1"}, pairs...)...)
	process.Files{filepath.Base(template): r.Replace(string(text))}.Write(t, dir)
	return filepath.Join(dir, filepath.Base(template))
}

// Start starts Kamailio in the foreground. It does not wait until Kamailio listens.
func Start(t testing.TB, o process.Options, config string, flags ...string) *process.Process {
	t.Helper()
	o.Name = "Kamailio with " + filepath.Base(config)
	return o.Start(t, o.Command(append([]string{"/usr/sbin/kamailio", "-DD", "-E", "-f", config}, flags...)...))
}
