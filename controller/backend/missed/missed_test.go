package missed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/cdr/replica"
)

// desk is a List of the real files of the nodes n1 and n2.
type desk struct {
	*List
	t       testing.TB
	dir     string
	full    string // nodes that store nothing
	hung    string // nodes that do not answer
	read    int    // bytes
	audited []string
	log     strings.Builder
}

func newDesk(t testing.TB) *desk {
	d, st := &desk{t: t, dir: t.TempDir()}, state.New()
	for _, name := range []string{"n1", "n2"} {
		st, _ = st.Apply(st.Index()+1, []state.Command{
			{RaiseSchema: &state.RaiseSchema{To: state.Version}},
			{PutNode: &state.Node{Name: name, ClusterAddr: "127.0.0.1:7400", Service: netip.MustParseAddr("127.0.0.1"), P: 1, I: 2, S: 3}},
			{Set: state.CallRecordStatus{KeepDays: 30}.Set(name)},
		})
	}
	d.List = New(Config{
		Log:     slog.New(slog.NewTextHandler(&d.log, nil)),
		Catalog: func(ctx context.Context) *replica.Catalog { return replica.NewMissedCatalog(ctx, st, true, d.ask) },
		Caller:  func(context.Context) string { return "ops" },
		Audit:   func(_ context.Context, what, target, _ string) { d.audited = append(d.audited, what+" "+target) },
		Store: func(_ context.Context, node string, line []byte) error {
			if strings.Contains(d.full, node) {
				return errors.New("the disk is full")
			}
			d.append(node, string(line))
			return nil
		},
	})
	return d
}

func (d *desk) ask(ctx context.Context, node string, r replica.Request) (replica.Reply, error) {
	if strings.Contains(d.hung, node) {
		<-ctx.Done()
		return replica.Reply{}, ctx.Err()
	}
	reply, err := replica.New(replica.Config{Store: replica.NewStore(filepath.Join(d.dir, node), node)}).Respond(r)
	if len(reply.Data) > 0 {
		d.read += len(reply.Data)
	}
	return reply, err
}

func (d *desk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *desk) path(node string) string {
	return filepath.Join(d.dir, node, replica.MissedDir, "2026-11-30.jsonl")
}

func (d *desk) append(node string, lines ...string) {
	before, _ := os.ReadFile(d.path(node))
	d.must(errors.Join(os.MkdirAll(filepath.Dir(d.path(node)), 0o700), os.WriteFile(d.path(node), append(before, strings.Join(lines, "")...), 0o600)))
}

func lineOf(m cdr.Missed) string {
	line, _ := m.Line()
	return string(line)
}

func call(n int, pageCall string) string {
	id := fmt.Sprint("call-", n)
	return lineOf(cdr.Missed{ID: id, Kind: cdr.MissedCall, Time: time.Unix(int64(n), 0), Group: "sales", PageCall: pageCall, CallID: id})
}

func message(n int, pageCall string) string {
	id := fmt.Sprint("text-", n)
	return lineOf(cdr.Missed{ID: id, Kind: cdr.MissedMessage, Time: time.Unix(int64(n), 0), Group: "sales", PageCall: pageCall, Text: id})
}

// want compares all pages, each row as CALL/TEXT.
func (d *desk) want(q api.MissedCallQuery, want string) {
	d.t.Helper()
	var rows []string
	for q.Limit = 2; ; {
		page, err := d.MissedCalls(d.t.Context(), q)
		d.must(err)
		for _, m := range page.Calls {
			rows = append(rows, m.CallID+"/"+m.Text)
		}
		if q.After = page.Next; q.After == "" {
			break
		}
	}
	if got := strings.Join(rows, " "); got != want {
		d.t.Errorf("the list is %q, want %q", got, want)
	}
}

func (d *desk) mark(undo bool, want api.Code, ids ...string) {
	d.t.Helper()
	var got api.Code
	_, err := d.MarkMissedCalls(d.t.Context(), api.MissedCallMark{IDs: ids, Undo: undo})
	if e, ok := errors.AsType[*api.Error](err); ok {
		got = e.Code
	}
	if got != want {
		d.t.Errorf("marking %v: got %v, want %q", ids, err, want)
	}
}

var open, all = api.MissedCallQuery{}, api.MissedCallQuery{All: true}

func TestACallAndItsMessageAreOneRow(t *testing.T) {
	for name, tt := range map[string]struct{ n1, n2, want string }{
		"they are on two nodes":              {call(1, "a") + call(2, "b"), message(3, "a"), "call-2/ call-1/text-3"},
		"the message's clock is behind":      {call(2, "a"), message(1, "a"), "call-2/text-1"},
		"a failover has written both twice":  {call(1, "a") + message(2, "a"), call(1, "a") + message(2, "a"), "call-1/text-2"},
		"a client uses one id for all calls": {call(1, "a") + call(2, "a") + call(4, "a"), message(3, "a"), "call-4/ call-2/text-3 call-1/"},
		"a second message is not hidden":     {call(1, "a"), message(2, "a") + message(3, "a"), "/text-3 call-1/text-2"},
		"without ids nothing is joined":      {call(1, ""), message(2, ""), "/text-2 call-1/"},
		"other lines are skipped":            {"{\n" + `{"id":"x","kind":"later"}` + "\n" + strings.Repeat("x", 3*cdr.MaxMissedLine) + "\n" + call(1, ""), "", "call-1/"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDesk(t)
			d.append("n1", tt.n1)
			d.append("n2", tt.n2)
			d.want(open, tt.want)
			d.want(api.MissedCallQuery{Group: "support"}, "")
		})
	}
}

func TestAMessageDoesNotHideAnUnansweredChat(t *testing.T) {
	for text, want := range map[string]string{"": "Hello?", "Call me": "Hello?\nCall me", "Hello? Call me": "Hello? Call me"} {
		if got := describe(row{call: &entry{}}, cdr.Missed{Text: "Hello?"}, cdr.Missed{Text: text}).Text; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMarks(t *testing.T) {
	d := newDesk(t)
	d.append("n1", call(1, "a"), call(20, "b"), call(21, "c"))
	d.mark(false, api.NotFound, "call-1", "call-9")
	d.mark(false, api.Conflict, "call-2")
	d.mark(false, api.Invalid, "")
	d.mark(false, api.Invalid)
	d.full = "n1 n2"
	d.mark(false, api.Unavailable, "call-1")
	d.want(open, "call-21/ call-20/ call-1/")

	d.full = "n1"
	d.mark(false, "", "call-1", "call-20")
	d.mark(false, "", "call-1")
	d.want(open, "call-21/")
	d.want(all, "call-21/ call-20/ call-1/")

	// Nobody marks a message unseen.
	d.append("n2", message(3, "a"))
	d.mark(false, api.Conflict, "call-1")
	d.want(open, "call-21/ call-1/text-3")

	// The last mark counts, although the one before is of a clock that is ahead.
	d.append("n1", lineOf(cdr.Missed{ID: "mark", Kind: cdr.MissedDone, Time: time.Now().Add(time.Hour), Of: []string{"text-3"}}))
	d.want(open, "call-21/")
	d.mark(true, "", "text-3")
	if m, err := d.MissedCall(t.Context(), "call-1"); m.ID != "text-3" || m.Done || m.MarkedBy != "ops" || m.MarkedAt.IsZero() {
		t.Errorf("got %+v, %v", m, err)
	}
	if got := strings.Join(d.audited, ", "); got != "webcall missed done call-1, webcall missed done --undo text-3" {
		t.Errorf("the audit log has %s", got)
	}
}

func TestAPollReadsOnlyWhatHasChanged(t *testing.T) {
	d, second := newDesk(t), call(2, "")
	d.append("n1", call(1, ""), second[:10])
	d.want(open, "call-1/")
	d.append("n1", second[10:])
	d.read = 0
	for range 3 {
		d.want(open, "call-2/ call-1/")
	}
	if d.read != 2*len(second) { // for the index, and for the page
		t.Errorf("read %d bytes for a line of %d", d.read, len(second))
	}
	d.must(os.Remove(d.path("n1")))
	d.append("n1", call(1, ""), call(3, ""), call(4, ""))
	d.want(open, "call-4/ call-3/ call-1/")
	d.must(os.Remove(d.path("n1")))
	d.want(open, "")
}

func TestANodeThatHangsIsCountedAndHoldsUpNoStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(t)
		d.append("n1", call(1, ""))
		d.Open()
		d.hung = "n2"
		began := time.Now()
		if n := d.Open(); n == nil || *n != 1 || time.Since(began) > countWait {
			t.Errorf("got %v after %v", n, time.Since(began))
		}
		if page, err := d.MissedCalls(t.Context(), open); page.Silent != 1 || len(page.Calls) != 1 {
			t.Errorf("got %+v, %v", page, err)
		}
		d.hung = "n1 n2"
		if _, err := d.MissedCalls(t.Context(), open); err == nil {
			t.Error("a list without any node is no error")
		}
	})
}

// BenchmarkPoll lists 200 of 10,000 missed calls beside a million call records.
func BenchmarkPoll(b *testing.B) {
	d := newDesk(b)
	var lines []string
	for n := range 10_000 {
		lines = append(lines, call(n, ""))
	}
	d.append("n1", lines...)
	dir, records := filepath.Join(d.dir, "n1", replica.OwnDir), []byte(strings.Repeat(`{"id":"1"}`+"\n", 40_000))
	for day := 1; day <= 25; day++ {
		d.must(errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, fmt.Sprintf("2026-11-%02d.jsonl", day)), records, 0o600)))
	}
	poll := func() {
		_, err := d.MissedCalls(b.Context(), api.MissedCallQuery{Limit: 200})
		d.must(err)
	}
	poll()
	for b.Loop() {
		poll()
	}
}

func TestAFileFromAnEditorReadsWholeAndDamageIsLogged(t *testing.T) {
	d := newDesk(t)
	d.append("n1", "\ufeff", message(1, ""), "\r\n", "x", message(2, ""), strings.TrimSpace(message(3, "")))
	log, err := cdr.Open(filepath.Dir(d.path("n1")), 100_000, nil)
	d.must(err)
	d.must(log.Close())
	for range 2 {
		d.want(api.MissedCallQuery{}, "/text-3 /text-1")
	}
	if got := d.log.String(); strings.Count(got, "lines=1\n") != 1 || !strings.Contains(got, "2026-11-30") {
		t.Errorf("the log is %q", got)
	}
}
