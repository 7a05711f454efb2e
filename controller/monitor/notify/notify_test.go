package notify

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/monitor/alarm"
	"bellwether/packaging/testport"
)

// kept is a target that keeps what it gets, after as many failures as told.
type kept struct {
	got   []string
	fails int
	err   error
}

func (k *kept) Send(_ context.Context, m Message) error {
	if k.fails > 0 {
		k.fails--
		return k.err
	}
	k.got = append(k.got, m.Event+" "+m.Alarm.Key)
	return nil
}

func (*kept) String() string { return "a test" }

func TestAnAlarmIsSentWhenItBeginsAndWhenItEndsByWhoLeads(t *testing.T) {
	down := alarm.NodeDown.Alarm("n2", "n2", "node n2 is down")
	disk := alarm.StoreFailed.Alarm("n3", "n3", "no space left")
	quorum := alarm.NoQuorum.Alarm("", "n1", "no majority")
	// span is what n1 is told each second for some seconds.
	type span struct {
		seconds int
		leader  string
		reached []string
		alarms  []api.Alarm
	}
	others := []string{"n3", "n4"}
	const raisedDown, endedDown = "raised node_down:n2@n2", "ended node_down:n2@n2"
	for _, tt := range []struct {
		name  string
		spans []span
		want  []string
	}{
		{"a new leader says only what is new",
			[]span{{60, "n3", others, []api.Alarm{down}}, {2, "n1", others, []api.Alarm{down, disk}}, {1, "n1", others, []api.Alarm{disk}}},
			[]string{"raised store_failed:n3@n3", endedDown}},
		{"a new leader says what the last one may not have said",
			[]span{{60, "n3", others, nil}, {1, "n3", others, []api.Alarm{down}}, {8, "", others, []api.Alarm{down}}, {9, "n1", others, []api.Alarm{down}}},
			[]string{raisedDown}},
		{"a new leader says what began and ended while nobody led",
			[]span{{60, "n3", others, []api.Alarm{down}}, {8, "", others, []api.Alarm{disk}}, {9, "n1", others, []api.Alarm{disk}}},
			[]string{"raised store_failed:n3@n3", endedDown}},
		{"nobody leads for long, and the first by name speaks and ends what it said",
			[]span{{60, "n3", others, nil}, {30, "", others, []api.Alarm{down, quorum}}, {9, "n3", others, nil}},
			[]string{raisedDown, "raised no_quorum@n1", endedDown, "ended no_quorum@n1"}},
		{"nobody leads for long, and another one speaks",
			[]span{{60, "n3", others, nil}, {30, "", []string{"n0", "n3"}, []api.Alarm{down}}, {9, "n3", others, []api.Alarm{down}}},
			nil},
		{"a node that is alone speaks",
			[]span{{30, "", nil, []api.Alarm{down}}},
			[]string{raisedDown}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				k := &kept{fails: 3, err: errors.New("no route")}
				s := New("n1", []Target{k}, slog.New(slog.DiscardHandler))
				done := make(chan struct{})
				go func() { s.Run(ctx); close(done) }()
				for _, sp := range tt.spans {
					for range sp.seconds {
						s.See("k", sp.alarms, sp.leader, sp.reached, time.Now())
						time.Sleep(time.Second)
					}
				}
				time.Sleep(time.Minute)
				cancel()
				<-done
				slices.Sort(k.got) // what comes at the same time has no order
				slices.Sort(tt.want)
				if !slices.Equal(k.got, tt.want) {
					t.Errorf("sent %v, want %v", k.got, tt.want)
				}
			})
		})
	}
}

func TestWhatIsRefusedOrTooLateIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		k := &kept{fails: 1, err: ErrRefused}
		s := New("n1", []Target{k}, slog.New(slog.DiscardHandler))
		done := make(chan struct{})
		go func() { s.Run(ctx); close(done) }()
		var all []api.Alarm
		for i := range maxWaiting + 3 {
			all = append(all, alarm.NodeDown.Alarm(strings.Repeat("x", i+1), "n", ""))
		}
		s.See("k", all, "n1", nil, time.Now())
		synctest.Wait()
		cancel()
		<-done
		if len(k.got) < maxWaiting-1 || len(k.got) > maxWaiting+2 {
			t.Errorf("%d messages were sent", len(k.got))
		}
	})
}

func TestWebhook(t *testing.T) {
	var got Message
	status := http.StatusOK
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if err := json.Unmarshal(body, &got); err != nil || r.Method != http.MethodPost || r.Header.Get("Content-Type") != "application/json" {
			t.Errorf("%s %s: %v", r.Method, body, err)
		}
		w.WriteHeader(status)
	}))
	defer srv.Close()
	w := newWebhook(srv.URL + "/hook?key=secret")
	m := Message{Event: "raised", Cluster: "k", Node: "n1", At: time.Unix(1, 0).UTC(), Alarm: alarm.Drained.Alarm("p1", "n2", "x")}
	if err := w.Send(t.Context(), m); err != nil || got != m {
		t.Errorf("got %+v, %v", got, err)
	}
	for code, refused := range map[int]bool{302: false, 404: true, 408: false, 429: false, 500: false} {
		status = code
		if err := w.Send(t.Context(), m); err == nil || errors.Is(err, ErrRefused) != refused || strings.Contains(err.Error(), "secret") {
			t.Errorf("%d: %v", code, err)
		}
	}
	w = newWebhook("http://" + testport.At(t, "127.0.0.1").String() + "/hook?key=secret")
	if err := w.Send(t.Context(), m); err == nil || errors.Is(err, ErrRefused) || strings.Contains(err.Error()+w.String(), "secret") {
		t.Errorf("nobody there: %v", err)
	}
}

const line = `<130>1 2026-12-01T00:00:00Z HOST bellwether PID drained [alarm@32473 event="raised" key="drained:p\]1@n2" severity="critical" node="n2" cluster="k\"s"] raised: two lines; do`

func TestSyslog(t *testing.T) {
	m := Message{Event: "raised", Cluster: `k"s`, Node: "n1", At: time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC),
		Alarm: api.Alarm{Code: "drained:p]1", Key: "drained:p]1@n2", Severity: "critical", Node: "n2", Text: "two\nlines", WhatToDo: "do"}}
	u, err := net.ListenPacket("udp", testport.At(t, "127.0.0.1").String())
	if err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	s := NewSyslog("udp://"+u.LocalAddr().String(), "n1")
	want := func(s *Syslog) string {
		text := s.format(m)
		f := strings.SplitN(text, " ", 6)
		return strings.NewReplacer("HOST", f[2], "PID", f[4]).Replace(line)
	}
	if err := s.Send(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, 4096)
	n, _, err := u.ReadFrom(buf)
	if err != nil || string(buf[:n]) != want(s) {
		t.Errorf("over UDP: %s, %v\nwant %s", buf[:n], err, want(s))
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s = NewSyslog("tcp://"+l.Addr().String(), "n1")
	if err := s.Send(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	b, err := io.ReadAll(c)
	length, rest, _ := strings.Cut(string(b), " ")
	if err != nil || rest != want(s) || length == "" {
		t.Errorf("over TCP: %s, %v", b, err)
	}
	m.Alarm.Text = strings.Repeat("ä", 4000)
	if got := s.format(m); len(got) > maxSyslog {
		t.Errorf("%d bytes", len(got))
	}
}

func newWebhook(u string) Target { return Targets(machine.Machine{}, "n1", u, "")[0] }
