//go:build integration || soak

package monitoring

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e/process"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// prometheus is the URL of a running server.
type prometheus string

// startPrometheus runs the sample configuration and its rules, with other targets and shorter intervals.
func startPrometheus(t *testing.T, listen netip.AddrPort, targets []netip.AddrPort) prometheus {
	t.Helper()
	edits := []string{"15s", "1s"}
	for i, at := range targets {
		edits = append(edits, fmt.Sprintf("192.0.2.%d:9090", i+1), at.String())
	}
	config := strings.NewReplacer(edits...).Replace(read(t, configFile))
	if strings.Contains(config, "192.0.2.") {
		t.Fatalf("a target is not a node of this test:\n%s", config)
	}
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "alerts.yml"), []byte(read(t, rulesFile)), 0o600))

	cmd := exec.Command("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address="+listen.String())
	cmd.Dir = dir
	process.Options{Name: "Prometheus"}.Start(t, cmd)
	return prometheus("http://" + listen.String())
}

var client = &http.Client{Transport: &http.Transport{}, Timeout: soak.HangTimeout}

func get(url string) (string, error) {
	resp, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, body)
	}
	return string(body), err
}

// variables are what Grafana would fill in.
var variables = strings.NewReplacer("$job", "bellwether", "$__rate_interval", "5m")

// values returns the numbers of an instant query, without NaN.
func (p prometheus) values(expr string) (values []string, err error) {
	body, err := get(string(p) + "/api/v1/query?query=" + url.QueryEscape(variables.Replace(expr)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", expr, err)
	}
	var reply struct {
		Data struct{ Result []struct{ Value [2]any } }
	}
	err = json.Unmarshal([]byte(body), &reply)
	for _, r := range reply.Data.Result {
		if v := fmt.Sprint(r.Value[1]); v != "NaN" {
			values = append(values, v)
		}
	}
	return values, err
}

// await waits until a query has a result.
func (p prometheus) await(t *testing.T, expr string) {
	t.Helper()
	eventually.NoError(t, 2*soak.HangTimeout, func() error {
		values, err := p.values(expr)
		if err == nil && len(values) == 0 {
			err = fmt.Errorf("no data: %s", expr)
		}
		return err
	})
}
