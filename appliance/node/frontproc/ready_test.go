package frontproc

import (
	"errors"
	"io"
	"strings"
	"testing"

	"bellwether/controller/link"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
)

func TestHealthAndMetrics(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		get := func(path string) (int, string) {
			t.Helper()
			resp, err := httpGet(t, "http://"+n.cfg.Metrics.Listen.String()+path)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			b, err := io.ReadAll(resp.Body)
			if err != nil {
				t.Fatal(err)
			}
			return resp.StatusCode, string(b)
		}
		if code, body := get("/livez"); code != 200 {
			t.Errorf("livez: %d %s", code, body)
		}
		if code, body := get("/readyz"); code != 503 {
			t.Errorf("readyz without any worker: %d %s", code, body)
		}
		w, groups := n.serving()
		w.mu.Lock()
		w.sip = func(s *link.SIP) {
			m, err := sipmsg.Parse(s.Raw)
			if err != nil {
				t.Error(err)
				return
			}
			_ = w.c.SendSIP(&link.SIP{From: groups[state.PCSCF], Epoch: 1, Entry: 'p', Flow: s.Flow, Raw: m.Response(200, "", "t").Bytes()})
		}
		w.mu.Unlock()
		eventually.True(t, within, "SIP is answered", func() bool { code, _ := get("/readyz"); return code == 200 }, func() any { _, b := get("/readyz"); return b })
		_, body := get("/metrics")
		for _, line := range []string{
			`bellwether_worker_connected{kind="p-cscf",node="n1",worker="p1"} 1`,
			`bellwether_leader 1`, `bellwether_quorum 1`, `bellwether_ready 1`, `bellwether_front_received_total`,
			`bellwether_users{kind="s-cscf",node="n1",worker="s1"} 0`,
		} {
			if !strings.Contains(body, line) {
				t.Errorf("no %s in the metrics:\n%s", line, body)
			}
		}
	})
}

func TestReadyzNamesALostQuorum(t *testing.T) {
	simulate(t, func(t *testing.T) {
		all := three(t)
		if err := errors.Join(all[1].stop(), all[2].stop()); err != nil {
			t.Fatal(err)
		}
		var body []byte
		eventually.True(t, within, "readyz names the cause", func() bool {
			resp, err := httpGet(t, "http://"+all[0].cfg.Metrics.Listen.String()+"/readyz")
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			body, err = io.ReadAll(resp.Body)
			return err == nil && resp.StatusCode == 503 && strings.HasPrefix(string(body), "no quorum")
		}, func() any { return string(body) })
	})
}
