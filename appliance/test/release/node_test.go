//go:build integration || soak

package release

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// recordedCall stands in surface.json for the Call-ID of a call since the node's start.
const recordedCall = "new-call"

// TestKeepsTheSurfaceOfANode asks the stored node, in the order in which
// surface.json was recorded.
func TestKeepsTheSurfaceOfANode(t *testing.T) {
	eachStored(t, anyRelease, func(t *testing.T, r *release) {
		n := r.unpack(t)
		r.start(t, n)
		registered := r.registered()
		for _, a := range registered {
			p := n.phone(t, a)
			if a.expired {
				check(t, p.Register(hangContext(t)))
			}
		}
		caller := n.phone(t, r.caller(t))
		check(t, caller.Register(hangContext(t)))
		withCall := strings.NewReplacer(recordedCall, call(t, caller, registered[0].AOR))

		t.Run("JSON of commands", func(t *testing.T) {
			for _, e := range r.surface.JSON {
				n.wantFields(t, withCall.Replace(e.key), e.value)
			}
		})
		t.Run("every row of all-columns.csv is imported", func(t *testing.T) {
			n.mustRun(t, "subscriber import all-columns.csv")
			rows := strings.Split(strings.TrimSpace(readFile(t, filepath.Join(r.dir, "all-columns.csv"))), "\n")
			for _, row := range rows[1:] {
				impi, _, _ := strings.Cut(row, ",")
				n.mustRun(t, "subscriber show "+impi)
			}
		})
		t.Run("columns of the export", func(t *testing.T) {
			header, _, _ := strings.Cut(string(n.mustRun(t, "subscriber export")), "\n")
			got, want := strings.Split(header, ","), r.surface.ExportColumns
			if !slices.Equal(got[:min(len(got), len(want))], want) {
				t.Errorf("got %q, want first %q", got, want)
			}
		})
		t.Run("settings", func(t *testing.T) {
			var settings []struct{ Name string }
			check(t, json.Unmarshal(n.mustRun(t, "settings list --json"), &settings))
			got := map[string]bool{}
			for _, s := range settings {
				got[s.Name] = true
			}
			check(t, hasAll(got, r.surface.Settings))
		})
		t.Run("exit and error codes", func(t *testing.T) {
			for line, want := range r.surface.Errors {
				if exit, code := n.failure(t, line); exit != want.Exit || code != want.Code {
					t.Errorf("%s: got exit %d and code %q, want %d and %q", line, exit, code, want.Exit, want.Code)
				}
			}
		})
		t.Run("file of call records", func(t *testing.T) {
			checkSoon(t, "the new record", func() error {
				return hasFields(n.cdrLine(t, withCall.Replace(recordedCall)), r.surface.CDRFile)
			})
		})
		t.Run("admin routes", func(t *testing.T) {
			for _, e := range r.surface.AdminAPI {
				ask := func() error {
					status, body := n.request(t, e.key+withCall.Replace(e.value.Query), e.value.Body)
					if status != e.value.Status {
						return fmt.Errorf("got status %d, want %d: %s", status, e.value.Status, body)
					}
					return hasFields(body, e.value.Fields)
				}
				if strings.HasPrefix(e.key, "GET ") {
					checkSoon(t, e.key, ask)
				} else if err := ask(); err != nil {
					t.Errorf("%s: %v", e.key, err)
				}
			}
		})
		t.Run("metrics and health", func(t *testing.T) {
			for _, path := range r.surface.HTTP {
				checkSoon(t, path, func() error { _, err := n.get(t, path); return err })
			}
			wantMetrics(t, r.surface.Metrics, n)
		})
	})
}

// wantFields checks the JSON of a command. One that only reads is polled.
func (n *node) wantFields(t *testing.T, line string, want []string) {
	t.Helper()
	ask := func() error {
		out, err := n.run(t, line+" --json")
		if err != nil {
			return err
		}
		return hasFields(out, want)
	}
	if readOnly.MatchString(line) {
		checkSoon(t, line, ask)
	} else if err := ask(); err != nil {
		t.Errorf("%s: %v", line, err)
	}
}

var readOnly = regexp.MustCompile(`^status|^\w+ (list|show|trace)\b|--dry-run`)

// failure runs a command that must fail, and returns its exit code and the code in its JSON.
func (n *node) failure(t *testing.T, line string) (exit int, code string) {
	t.Helper()
	cmd := exec.CommandContext(hangContext(t), n.binary, append([]string{"--json", "-c", n.ConfigFile()}, strings.Fields(line)...)...)
	out, err := cmd.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		t.Fatalf("%s: got %v, want an exit code other than 0:\n%s", line, err, out)
	}
	return cmd.ProcessState.ExitCode(), errorCode(t, out)
}

func errorCode(t *testing.T, text []byte) string {
	t.Helper()
	var e struct{ Code string }
	if err := json.Unmarshal(text, &e); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return e.Code
}

// cdrLine returns the lines of the call record files that name a call.
func (n *node) cdrLine(t *testing.T, callID string) (lines []byte) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(n.DataDir(), "cdr", "*.jsonl"))
	check(t, err)
	for _, file := range files {
		for line := range strings.Lines(readFile(t, file)) {
			if strings.Contains(line, callID) {
				lines = append(lines, line...)
			}
		}
	}
	return lines
}

// request sends "METHOD /path?query" to the admin socket without package api,
// which would follow a renamed route. Of /v1/watch it reads the first event.
func (n *node) request(t *testing.T, line, body string) (status int, response []byte) {
	t.Helper()
	method, target, _ := strings.Cut(line, " ")
	req, err := http.NewRequestWithContext(hangContext(t), method, "http://node"+target, strings.NewReader(body))
	check(t, err)
	conn, err := net.Dial("unix", n.AdminSocket())
	check(t, err)
	context.AfterFunc(req.Context(), func() { _ = conn.Close() })
	req.Close = true
	// The node answers a body that is too large, and closes, without reading it all.
	if err := req.Write(conn); err != nil {
		t.Logf("%s: %v", line, err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), req)
	check(t, err)
	if target == "/v1/watch" && resp.StatusCode == http.StatusOK {
		response, err = bufio.NewReader(resp.Body).ReadBytes('\n')
	} else {
		response, err = io.ReadAll(resp.Body)
	}
	check(t, errors.Join(err, conn.Close()))
	return resp.StatusCode, response
}

// get returns a page of the node's metrics listener.
func (n *node) get(t *testing.T, path string) (string, error) {
	req, err := http.NewRequestWithContext(hangContext(t), http.MethodGet, n.HTTP()+path, nil)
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

// wantMetrics checks for entries like "NAME TYPE" and "NAME{LABEL}" on any of the nodes.
func wantMetrics(t *testing.T, want []string, nodes ...*node) {
	t.Helper()
	checkSoon(t, "metrics", func() error {
		got := map[string]bool{}
		for _, n := range nodes {
			page, err := n.get(t, "/metrics")
			if err != nil {
				return err
			}
			for line := range strings.Lines(page) {
				if typed, ok := strings.CutPrefix(line, "# TYPE "); ok {
					got[strings.TrimSpace(typed)] = true
				}
				name, _, _ := strings.Cut(line, "{")
				for _, match := range label.FindAllStringSubmatch(line, -1) {
					got[name+"{"+match[1]+"}"] = true
				}
			}
		}
		return hasAll(got, want)
	})
}
