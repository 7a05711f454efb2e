package webcall

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
)

func stateWithSales(t testing.TB) *state.State {
	put, err := state.AgentGroup(api.NewAgentGroup("sales", "sip:1001@pbx.test")).Put()
	if err != nil {
		t.Fatal(err)
	}
	st, _ := state.New().Apply(1, []state.Command{put})
	return st
}

func messageWith(members string) []byte {
	return []byte(`{"id":"12345678","group":"sales","text":"hello",` + members + `}`)
}

func longestMessage(char string) []byte {
	text := func(n int) string { return `"` + strings.Repeat(char, n) + `"` }
	fields := strings.Repeat(`,{"name":`+text(64)+`,"value":`+text(256)+`}`, 8)[1:]
	return messageWith(fmt.Sprintf(`"name":%s,"subject":%[1]s,"page":%[1]s,"number":%s,"text":%s,"fields":[%s],"call":"%064d","visitor":"%02048d"`,
		text(256), text(64), text(2000), fields, 0, 0))
}

func refusalCode(r *refusal) int {
	if r == nil {
		return 0
	}
	return r.code
}

func TestWhichMessagesAreAdmitted(t *testing.T) {
	st := stateWithSales(t)
	long := func(name string, n int) string { return fmt.Sprintf("%q:%q", name, strings.Repeat("é", n)) }
	for members, want := range map[string]int{
		`"later":1`: 0, `"text":"","number":"1"`: 0, long("subject", 999): 0,
		`"text":" \n"`: 400, `"id":"short"`: 400, `"call":"a b c d e"`: 400, `"number":1`: 400, `"group":""`: 400, `"agent":"sip:a@b"`: 400,
		`"a":1}{`: 400, "\"name\":\"\xff\"": 400,
		`"group":"other"`: 404, `"group":"","agent":"sip:1001@pbx.test"`: 404,
		long("text", 2001): 413, long("name", 257): 413, long("number", 65): 413,
		`"fields":[{` + long("value", 257) + `}]`: 413, `"fields":[{},{},{},{},{},{},{},{},{}]`: 413,
	} {
		if _, r := (Config{}).admitMessage(st, &conn{}, messageWith(members)); refusalCode(r) != want {
			t.Errorf("%.60s: got %+v, want %d", members, r, want)
		}
	}
	for _, char := range []string{"<", `\u0001`, `\ud83d\ude00`} {
		body := longestMessage(char)
		m, r := Config{}.admitMessage(st, &conn{}, body)
		if _, err := m.Entry.Line(); r != nil || err != nil || len(body) > maxMessageBody {
			t.Errorf("the longest message of %s has %d bytes: %+v, %v", char, len(body), r, err)
		}
	}
}

func TestAMessageNeedsTheTokenOfACall(t *testing.T) {
	st, cfg := stateWithSales(t), Config{VisitorSecret: "secret"}
	var q quota
	for i, tt := range []struct {
		secret, group, jti, text string
		want                     int
		fresh                    bool
	}{
		{"wrong", "", "1", "a", 401, false}, {"secret", "support", "1", "a", 403, false}, {"secret", "sales", "1", "a", 0, true},
		{"secret", "", "1", "a", 0, false}, {"secret", "", "2", "a", 0, false}, // retries
		{"secret", "", "1", "edited", 401, false}, {"secret", "", "3", "edited", 0, true},
	} {
		c := claims{Name: "Ann", Group: tt.group}
		c.ID, c.ExpiresAt = tt.jti, jwt.NewNumericDate(time.Now().Add(time.Minute))
		m, r := cfg.admitMessage(st, &conn{}, messageWith(fmt.Sprintf(`"name":"Eve","text":%q,"visitor":%q`, tt.text, sign([]byte(tt.secret), c))))
		fresh := false
		if m.Entry.Time = time.Now(); r == nil {
			_, fresh, r = q.takeMessage(cfg, m, nil)
		}
		if refusalCode(r) != tt.want || fresh != tt.fresh || r == nil && m.Entry.Name != "Ann" {
			t.Errorf("message %d: got %+v, %v, %+v", i, m, fresh, r)
		}
	}
}

func TestOneVisitorCannotUseUpTheDay(t *testing.T) {
	var q quota
	cfg, now := Config{VisitorRate: 10}, time.Date(2026, 11, 30, 0, 0, 0, 0, time.UTC)
	flood := func(visitor, text string, pause time.Duration, wantMessages, wantCalls int) {
		t.Helper()
		messages, calls := 0, 0
		for range 200 {
			now = now.Add(pause)
			m := cdr.Missed{ID: cdr.NewID(), Time: now, Text: text}
			if _, _, r := q.takeMessage(cfg, admittedMessage{Entry: m, Visitor: visitor}, nil); refusalCode(r) != 429 {
				messages++
			}
			if q.takeCall(cfg, now, visitor, m) {
				calls++
			}
		}
		if messages != wantMessages || calls != wantCalls {
			t.Errorf("%s left %d messages and %d calls, want %d and %d", visitor, messages, calls, wantMessages, wantCalls)
		}
	}
	flood("fast", "", 0, 10, 128)
	flood("slow", "", time.Minute, 128, 128)
	flood("long", strings.Repeat("x", 30<<10), time.Minute, 4, 4)
	now = now.Add(24 * time.Hour)
	if flood("slow", "", 0, 10, 128); len(q.writes) != 10 || len(q.spent) != 1 {
		t.Errorf("%d messages of %d visitors are remembered", len(q.writes), len(q.spent))
	}
}

func TestAMessageThatWasNotKeptIsWrittenAtItsRetry(t *testing.T) {
	var q quota
	m, full := admittedMessage{Entry: cdr.Missed{ID: "1", Time: time.Now()}, Token: "jti"}, errors.New("full")
	if _, _, r := q.takeMessage(Config{}, m, full); refusalCode(r) != 503 {
		t.Errorf("got %+v, want 503", r)
	}
	for range 2 {
		w, fresh, r := q.takeMessage(Config{}, m, nil)
		if !fresh {
			t.Fatalf("the retry is not written: %+v", r)
		}
		w.end(full)
	}
}

func FuzzMessage(f *testing.F) {
	st := stateWithSales(f)
	f.Add(messageWith(`"page":"https://a.test/?key=1","fields":[{"name":"a","value":"\u001b"}]`))
	f.Fuzz(func(t *testing.T, body []byte) {
		m, r := Config{}.admitMessage(st, &conn{}, body)
		if r != nil {
			return
		}
		line, err := m.Entry.Line()
		if back, ok := cdr.ParseMissed(line); err != nil || !ok || fmt.Sprint(back) != fmt.Sprint(m.Entry) || strings.Contains(back.Page, "?") {
			t.Errorf("%+v is stored as %q, %v", m.Entry, line, err)
		}
	})
}
