//go:build integration || soak

package release

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"bellwether/appliance/lab/localring"
	"bellwether/appliance/test/e2e"
)

// The files of the last release are applied to an empty system, which then shows the manual's
// settings and metrics.

var hssAddress = netip.MustParseAddr("127.0.0.5")

func TestAppliesTheFilesToAnEmptyCluster(t *testing.T) {
	m := loadManual(t)
	r := loadRelease(t, m.Release)
	domain := r.domain(t)
	spec := localSpec(domain, 1)
	spec.Nodes[0].Address = hssAddress
	spec.Nodes[0].Setup = []string{fmt.Sprintf("diameter: {host: hss.test, listen: '%v:3868', peers: [{host: core.test, role: cscf, accept: 127.0.0.0/8}]}", hssAddress)}
	hss := r.nodeOf(e2e.Start(t, spec), 0)
	for _, imsi := range []string{"001010000000001", "001010000000002", "001010000000009"} {
		hss.setPassword(t, "add", imsi, e2e.Password)
	}
	collector, err := net.ListenUDP("udp", &net.UDPAddr{IP: localhost.AsSlice()})
	check(t, err)
	t.Cleanup(func() { check(t, collector.Close()) })
	apply := func(t *testing.T, file string) *node {
		spec := localSpec(domain, 1)
		spec.Nodes[0].Workers = append(spec.Nodes[0].Workers, "w1")
		spec.Nodes[0].Setup = []string{
			fmt.Sprintf("diameter: {host: core.test, peers: [{host: hss.test, role: hss, connect: %v}]}", hssAddress),
			fmt.Sprintf("hep: {collector: '%v'}", collector.LocalAddr()),
			"webcall: {server: 127.0.0.9}",
		}
		n := r.nodeOf(e2e.Start(t, spec), 0)
		checkSoon(t, "the HSS answers", func() error { _, err := n.run(t, "hss probe 001010000000009"); return err })
		n.apply(t, file)
		return n
	}

	t.Run("export", func(t *testing.T) {
		n := apply(t, filepath.Join(r.dir, "export"))
		for _, line := range m.Imports {
			n.mustRun(t, line)
		}
		n.wantSettings(t, m, m.Settings)
		for _, path := range m.HTTP {
			path = strings.Replace(path, "/readyz", "/readyz?node", 1) // the upgrade step of the changelog
			checkSoon(t, path, func() error { _, err := get(t, n.HTTP()+path); return err })
		}
		checkSoon(t, "/readyz names the trunk that has no provider here", func() error {
			if _, err := get(t, n.HTTP()+"/readyz"); !strings.Contains(fmt.Sprint(err), "trunk acme is down") {
				return fmt.Errorf("got %w", err)
			}
			return nil
		})
		m.wantMetrics(t, n.HTTP(), m.Metrics.Node)
	})
	for _, name := range []string{"office", "webcalls", "mobile"} {
		t.Run(name, func(t *testing.T) { apply(t, r.example(t, name)) })
	}
}

func TestAppliesTheExampleToAnEmptyRing(t *testing.T) {
	m := loadManual(t)
	r := loadRelease(t, m.Release)
	var ring []*localring.PN
	for i, name := range []string{"berlin", "hamburg", "munich"} {
		pn := &localring.PN{Binary: e2e.Binary(t), Flags: []string{"--address", fmt.Sprint("127.0.0.", i+1), "--name", name}}
		pn.Dir = e2e.Dir(t)
		t.Cleanup(func() { localring.Kill(pn) })
		if i == 0 {
			check(t, pn.Found(clusterDomain))
		} else {
			check(t, pn.Join(hangContext(t), ring[0]))
		}
		ring = append(ring, pn)
	}
	n := &node{binary: e2e.Binary(t), dir: r.dir, pnDir: ring[0].Dir}
	n.apply(t, r.example(t, "branches"))
	n.wantSettings(t, m, m.RingSettings)

	check(t, ring[0].Stop())
	var settings map[string]any
	file := filepath.Join(n.pnDir, "pn.json")
	decodeFile(t, file, &settings)
	maps.Copy(settings, m.PNJSON)
	maps.DeleteFunc(settings, func(key string, _ any) bool { return m.PNJSON[key] != nil && m.announced.has(key) })
	writeJSON(t, file, settings)
	n.mustRun(t, "config check")
	check(t, ring[0].Run())
	m.wantMetrics(t, fmt.Sprint("http://", m.PNJSON["metrics_listen"]), m.Metrics.PN)
}

// example returns a copy of an example, with its password files and a provider on this machine.
func (r *release) example(t *testing.T, name string) string {
	t.Helper()
	dir, text := t.TempDir(), readFile(t, filepath.Join(r.dir, "examples", name, name+".yaml"))
	text = regexp.MustCompile(`server: [\w.]+`).ReplaceAllString(text, "server: 127.0.0.9")
	for _, secret := range regexp.MustCompile(`\{file: ([\w.]+)\}`).FindAllStringSubmatch(text, -1) {
		check(t, os.WriteFile(filepath.Join(dir, secret[1]), []byte(e2e.Password), 0o600))
	}
	file := filepath.Join(dir, name+".yaml")
	check(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// apply applies a file, after which it must differ in nothing.
func (n *node) apply(t *testing.T, file string) {
	t.Helper()
	n.mustRun(t, "config apply --yes "+file)
	checkSoon(t, "the system is as "+file+" says", func() error {
		out, err := n.run(t, "config diff --json "+file)
		var plan struct{ Changes []any }
		if err = errors.Join(err, json.Unmarshal(out, &plan)); err == nil && len(plan.Changes) > 0 {
			err = fmt.Errorf("the plan is %s", out)
		}
		return err
	})
}

// wantRollback checks the export that the release has saved, if it has, and returns to it.
func (r *release) wantRollback(t *testing.T, n *node, file string) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(r.dir, file)); err != nil {
		return
	}
	saved := string(n.mustRun(t, "config export --saved"))
	for line := range strings.Lines(readFile(t, filepath.Join(r.dir, file))) {
		if !strings.Contains(saved, line) {
			t.Errorf("the saved export lacks the line %q", line)
		}
	}
	n.mustRun(t, "config rollback --yes")
	checkSoon(t, "the rollback", func() error {
		now, err := n.run(t, "config export")
		if regexp.MustCompile(`(?m)^  (23|65):`).Match(now) {
			return fmt.Errorf("the user 23 or the group 65 is left:\n%s", now)
		}
		return err
	})
}

func (n *node) wantSettings(t *testing.T, m *manual, names []string) {
	t.Helper()
	var settings []struct{ Name string }
	check(t, json.Unmarshal(n.mustRun(t, "settings list --json"), &settings))
	got := map[string]bool{}
	for _, s := range settings {
		got[s.Name] = true
	}
	m.wantNames(t, "setting", got, names)
}

func get(t *testing.T, url string) (string, error) {
	req, err := http.NewRequestWithContext(hangContext(t), http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return "", err
	}
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("got %s: %s", resp.Status, body)
	}
	return string(body), errors.Join(err, resp.Body.Close())
}

var label = regexp.MustCompile(`[{,](\w+)="`)

// wantMetrics checks for entries like NAME and NAME{LABEL}. A metric that is announced takes its labels with it.
func (m *manual) wantMetrics(t *testing.T, listener string, want []string) {
	t.Helper()
	checkSoon(t, "metrics", func() error {
		page, err := get(t, listener+"/metrics")
		if err != nil {
			return err
		}
		got, name := map[string]bool{}, ""
		for line := range strings.Lines(page) {
			if typed, ok := strings.CutPrefix(line, "# TYPE "); ok {
				name = strings.Fields(typed)[0] // the lines of a histogram have longer ones
				got[name] = true
			}
			for _, match := range label.FindAllStringSubmatch(line, -1) {
				got[name+"{"+match[1]+"}"] = true
			}
		}
		for _, entry := range want {
			name, _, _ := strings.Cut(entry, "{")
			got[entry] = got[entry] || m.announced.has(name)
		}
		if missing := m.announced.missing(got, want); len(missing) > 0 {
			return fmt.Errorf("%q are gone; %s", missing, upgradeStep)
		}
		return nil
	})
}
