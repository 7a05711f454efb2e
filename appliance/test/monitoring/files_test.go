//go:build integration || soak

package monitoring

import (
	"encoding/json"
	"image"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

const (
	configFile    = "../../../packaging/monitoring/prometheus/prometheus.yml"
	rulesFile     = "../../../packaging/monitoring/prometheus/alerts.yml"
	dashboardFile = "../../../packaging/monitoring/grafana/dashboards/bellwether.json"
	manualFile    = "../../../docs/reference/metrics.md"
	ruleTestsFile = "testdata/alerts_test.yml"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return string(text)
}

func promtool(t *testing.T, stdin string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "promtool", args...)
	cmd.Stdin = strings.NewReader(stdin)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func TestPromtoolAcceptsTheFiles(t *testing.T) {
	t.Parallel()
	promtool(t, "", "check", "config", configFile)
	promtool(t, "", "check", "rules", "--lint-fatal", rulesFile)
	promtool(t, "", "test", "rules", ruleTestsFile)
}

func TestEveryRuleIsCompleteTestedAndDocumented(t *testing.T) {
	tests, manual := read(t, ruleTestsFile), read(t, manualFile)
	complete := regexp.MustCompile(`severity: (warning|critical)}\s+annotations:\s+summary: ".+"\s+remedy: ".+"`)
	rules := strings.Split(read(t, rulesFile), "- alert: ")[1:]
	if len(rules) == 0 {
		t.Fatal("there is no rule")
	}
	for _, rule := range rules {
		name, _, _ := strings.Cut(rule, "\n")
		if !complete.MatchString(rule) {
			t.Errorf("%s lacks a severity, a summary or a remedy", name)
		}
		if !regexp.MustCompile(`- alertname: ` + name + `\s+eval_time: \w+\s+exp_alerts:\s+- `).MatchString(tests) {
			t.Errorf("%s fires in no test", name)
		}
		if !strings.Contains(manual, "`"+name+"`") {
			t.Errorf("%s is not in the manual", name)
		}
	}
}

type query struct {
	Expr       string
	Datasource struct{ UID string }
}

type dashboard struct {
	Annotations struct{ List []query }
	Panels      []struct {
		ID          int
		Type, Title string
		GridPos     struct{ X, Y, W, H int }
		Targets     []query
	}
}

func readDashboard(t *testing.T) (d dashboard) {
	t.Helper()
	must(t, json.Unmarshal([]byte(read(t, dashboardFile)), &d))
	return d
}

func TestPanelsTileTheDashboardAndUseItsVariables(t *testing.T) {
	var bounds image.Rectangle
	placed, area := map[int]image.Rectangle{}, 0
	unscoped := regexp.MustCompile(`bellwether_\w+([^\w{]|$|\{[^j])`)
	for _, p := range readDashboard(t).Panels {
		g := p.GridPos
		at := image.Rect(g.X, g.Y, g.X+g.W, g.Y+g.H)
		for id, other := range placed {
			if id == p.ID || at.Overlaps(other) {
				t.Errorf("%s has the id or the place of panel %d", p.Title, id)
			}
		}
		placed[p.ID], bounds, area = at, bounds.Union(at), area+g.W*g.H
		if p.Type != "row" && len(p.Targets) == 0 {
			t.Errorf("%s has no query", p.Title)
		}
		for _, q := range p.Targets {
			if q.Datasource.UID != "${datasource}" || unscoped.MatchString(q.Expr) {
				t.Errorf("%s ignores the chosen data source or cluster: %+v", p.Title, q)
			}
		}
	}
	if bounds.Dx() != 24 || area != 24*bounds.Dy() {
		t.Errorf("the panels cover %d cells of %v", area, bounds)
	}
}
