package repo

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/controller/alarm"
)

const alarmPage = "docs/alarms.md"

// TestAlarmsAreDocumented keeps the page in step with the registry; with
// -update it writes it.
func TestAlarmsAreDocumented(t *testing.T) {
	var b bytes.Buffer
	b.WriteString("# Alarms\n\n" +
		"Every alarm that a cluster can raise, by its code. `make docs` makes this page of the registry in `controller/alarm`; a test fails when the two differ.\n\n" +
		"`bellwether alarm list` shows the alarms, and `bellwether alarm ack KEY` notes for everybody that somebody knows of one, until a minute after it ends. `alarms.webhook` and `alarms.syslog` in the " +
		"configuration send each one where you want it, when it begins and when it ends, once for the whole cluster. Codes are stable. What a code is about follows a colon, as in `node_down:n2`.\n\n" +
		"critical: users are affected, or will be at the next failure. warning: look at it soon.\n\n" +
		"| code | about | severity | what it means | what to do |\n| --- | --- | --- | --- | --- |\n")
	for _, d := range alarm.All() {
		about := d.About
		if about == "" {
			about = "the cluster"
		}
		means := d.Means
		if d.After > 0 {
			means += fmt.Sprintf(" (shown after %v)", d.After)
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", d.Code, about, d.Severity, means, strings.NewReplacer("|", `\|`).Replace(d.Do))
	}
	if *update {
		if err := os.WriteFile(filepath.Join(root(t), alarmPage), b.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if !bytes.Equal(read(t, alarmPage), b.Bytes()) {
		t.Errorf("%s is not what the registry says; run make docs", alarmPage)
	}
}
