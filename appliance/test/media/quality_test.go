//go:build integration || soak

package media

import (
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

// showsQuality makes a call in which only the caller is relayed. The caller loses every
// eighth packet, and the callee's packets never arrive.
func (s *site) showsQuality(t *testing.T) {
	const filter = "nft table ip faults { chain out { type filter hook output priority 0; udp dport 10000-19999 %s drop; }; }"
	private, public := s.nats[0].NewHost(t, 70), s.lan.NewHost(t, 71)
	public.Run(t, "ip route replace default dev eth0")
	private.Run(t, filter, "@th,93,3 0") // the low bits of the sequence number
	public.Run(t, filter, "")
	caller, callee := s.newPhone(t, private, s.nodes[0].P().String(), ""), s.newPhone(t, public, s.nodes[0].P().String(), "")
	caller.Send(t, "dial", callee.user)

	admin, callID := s.nodes[1].Admin, ""
	expected := func(a api.Audio) bool {
		return a.NoSoundFrom == "callee" && a.LossPercent > 10 && a.LossPercent < 15 && a.MOS == 0
	}
	awaitLadder := func(text string) {
		t.Helper()
		eventually.NoError(t, timeout, func() error {
			trace, err := admin.Trace(t.Context(), api.TraceQuery{CallID: callID})
			if err == nil && !strings.Contains(fmt.Sprint(trace.Events), text) {
				return fmt.Errorf("the ladder has the events %v, want %q", trace.Events, text)
			}
			return err
		})
	}
	eventually.NoError(t, timeout, func() error {
		list, err := admin.Calls(t.Context(), api.CallQuery{Match: "sip:" + callee.user + "@"})
		if len(list.Calls) != 1 || !expected(list.Calls[0].Audio) {
			return fmt.Errorf("the calls are %+v, %v", list.Calls, err)
		}
		callID = list.Calls[0].CallID
		return nil
	})
	awaitLadder("audio so far: no sound from the callee, loss 1")
	metrics := s.metrics(t, s.relayOf(t, caller))
	for _, want := range []string{`sessions 1\n`, `one_way_sessions 1\n`, `loss_ratio 0\.1`, `mos 0\n`, `packets_total [1-9]`} {
		if !regexp.MustCompile(`\nbellwether_media_` + want).Match(metrics) {
			t.Errorf("the metrics lack bellwether_media_%s", want)
		}
	}

	hangUp(t, callee, caller)
	awaitLadder("audio: no sound from the callee, loss 1")
	eventually.NoError(t, timeout, func() error {
		page, err := admin.CallRecords(t.Context(), api.CallRecordQuery{CallID: callID})
		if len(page.Records) != 1 || !expected(page.Records[0].Audio()) {
			return fmt.Errorf("the call records are %+v, %v", page.Records, err)
		}
		return nil
	})
}

func (s *site) metrics(t *testing.T, node int) []byte {
	var conn net.Conn
	var err error
	s.namespaces[node].Do(t, func() { conn, err = net.Dial("tcp", "127.0.0.1:9090") })
	must(t, err)
	defer func() { _ = conn.Close() }()
	_, err = io.WriteString(conn, "GET /metrics HTTP/1.0\r\n\r\n")
	must(t, err)
	page, err := io.ReadAll(conn)
	must(t, err)
	return page
}
