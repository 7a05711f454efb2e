package repo

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/controller/monitor/alarm"
)

const alarmPage = "docs/reference/alarms.md"

// TestAlarmsAreDocumented keeps the page in step with the registry; with
// -update it writes it.
func TestAlarmsAreDocumented(t *testing.T) {
	var b bytes.Buffer
	b.WriteString("# Alarms\n\n" +
		"Every alarm that a cluster or a [ring](../operate/monitoring.md#a-ring) can raise, by code. `make docs` generates this page from the registry in `controller/monitor/alarm`.\n\n" +
		"`bellwether alarm list` shows the active alarms. `bellwether alarm ack KEY` acknowledges one for all operators, until a minute after it clears. `alarms.webhook` and `alarms.syslog` in the " +
		"configuration, or in [a ring's settings](ring.md#who-sends-an-alarm), send a notification when an alarm is raised and when it clears, once for the whole cluster. [Maintenance and consequences](../operate/incidents.md#who-is-paged) page nobody. Codes are stable. The subject follows a colon, as in `node_down:n2`.\n\n" +
		"critical: users are affected, or will be at the next failure. warning: needs attention soon.\n\n" +
		"| code | subject | severity | meaning | remedy |\n| --- | --- | --- | --- | --- |\n")
	for _, d := range alarm.All() {
		about := d.About
		if about == "" {
			about = "the cluster"
		}
		means := d.Means
		if d.After > 0 {
			means += fmt.Sprintf(" (raised after %v)", d.After)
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
