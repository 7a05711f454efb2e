package failure

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"bellwether/controller/state"
	"bellwether/cscf/transaction"
)

var (
	phone = Party{Name: "192.0.2.7:5060"}
	p1    = Party{1, state.PCSCF, "p1"}
	s1    = Party{2, state.SCSCF, "s1"}
	i1    = Party{3, state.ICSCF, "i1"}
)

func edge(at, status int) Record {
	return Record{Cursor: Cursor{At: int64(at)}, CallID: strconv.Itoa(at), Status: status, Previous: phone, Worker: p1}
}

func callIDs(p Page) (ids []string) {
	for _, r := range p.Records {
		ids = append(ids, r.CallID)
	}
	return ids
}

func TestStatusesAreClassified(t *testing.T) {
	var failed, refused []int
	for _, status := range []int{200, 302, 380, 401, 403, 404, 407, 408, 480, 486, 487, 500, 504, 603} {
		if Failed(status) {
			failed = append(failed, status)
		}
		if Refused("INVITE", status) {
			refused = append(refused, status)
		}
	}
	if !slices.Equal(failed, []int{408, 500, 504}) || !slices.Equal(refused, []int{380, 403, 404, 480, 486, 603}) {
		t.Errorf("failures are %v and refusals %v", failed, refused)
	}
	if !Refused("BYE", 407) || !Refused("BYE", 430) || Refused("REGISTER", 401) || Refused("MESSAGE", 407) {
		t.Error("want 407 and 430 to a BYE among the refusals, and no other challenge")
	}
}

func TestAFloodOfRefusalsIsBoundedAndDisplacesNoFailure(t *testing.T) {
	var l Log
	l.Add(edge(1, 504))
	for at := 1; at <= 2*Capacity; at++ {
		l.Add(edge(at, 403))
	}
	ids := callIDs(l.Find(Query{Refused: true, Limit: 3 * Capacity}))
	if len(ids) != Capacity || ids[0] != strconv.Itoa(2*Capacity) || ids[Capacity-1] != strconv.Itoa(Capacity+1) {
		t.Errorf("%d refusals from %s to %s, want the newest %d", len(ids), ids[0], ids[len(ids)-1], Capacity)
	}
	if got := l.Find(Query{Limit: 10}).Records; len(got) != 1 {
		t.Errorf("failures are %+v, want one", got)
	}
}

func TestRepeatedFailuresTakeLittleMemory(t *testing.T) {
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	var l Log
	r := Record{CallID: "call", CSeq: 2, Method: "INVITE", Status: 504, Reason: "Server Time-out", Previous: p1, Worker: s1, Next: i1}
	before := heap()
	for range innerCapacity {
		l.Add(r)
	}
	if each := (heap() - before) / innerCapacity; each > 128 {
		t.Errorf("a record takes %d bytes", each)
	}
	r.Cursor.Seq = innerCapacity - 1
	if got := l.Find(Query{CallIDs: []string{"call"}, Limit: 1}).Records; !slices.Equal(got, []Record{r}) {
		t.Errorf("the newest is %+v, want %+v", got, r)
	}
}

func TestEveryTextIsBoundedAndInUTF8(t *testing.T) {
	var l Log
	r, long := edge(1, 504), "\xffxx"+strings.Repeat("é", 1000)
	r.CallID, r.From, r.To, r.Method, r.Reason = long, long, long, long, long
	l.Add(r)
	r = l.Find(Query{Limit: 1}).Records[0]
	for i, text := range []string{r.CallID, r.From, r.To, r.Method, r.Reason} {
		if want := []int{256, 128, 128, 64, 64}[i]; len(text) != want || !utf8.ValidString(text) {
			t.Errorf("text %d is %q, want %d bytes of UTF-8", i, text, want)
		}
	}
}

func TestInnerHopsAreBoundedAndDisplaceNoListedFailure(t *testing.T) {
	const requests, inFlight = 2 * Capacity, 100
	var l Log
	var all []string
	route := []Party{phone, p1, s1, i1, s1, p1, phone}
	add := func(at, hop int) {
		r := edge(at, 500)
		r.Previous, r.Worker, r.Next, r.Origin, r.Received = route[hop], route[hop+1], route[hop+2], transaction.Relayed, 500
		l.Add(r)
	}
	for at := 1; at <= requests+inFlight; at++ {
		all = append(all, strconv.Itoa(at))
		for hop := 4; hop > 0; hop-- {
			add(at, hop)
		}
		if at <= requests {
			add(at, 0)
		}
	}
	listed, inner := l.Find(Query{Limit: requests}).Records, l.Find(Query{CallIDs: all, Limit: 5 * requests}).Records
	if len(listed) != Capacity || len(inner) != innerCapacity {
		t.Fatalf("%d failures and %d inner hops, want %d and %d", len(listed), len(inner), Capacity, innerCapacity)
	}
	path := Path(listed[Capacity-1], inner)
	if _, cause := Cause(path[len(path)-1]); len(path) != 5 || cause != "error in the callee's phone" {
		t.Errorf("the oldest failure has %d hops and the cause %q", len(path), cause)
	}
}

func TestPagesOfSeveralProcessesListEachResponseToAPhoneOnce(t *testing.T) {
	var logs [2]Log
	for at := 1; at <= 7; at++ {
		logs[at%2].Add(edge(at, 500))
		inner := edge(at, 500)
		inner.Previous = s1
		logs[0].Add(inner)
	}
	var got []string
	for q, more := (Query{Limit: 3}), true; more; {
		page := Merge(q.Limit, logs[0].Find(q), logs[1].Find(q))
		got = append(got, strings.Join(callIDs(page), ""))
		q.After, more = page.Records[len(page.Records)-1].Cursor, page.More
	}
	if want := []string{"765", "432", "1"}; !slices.Equal(got, want) {
		t.Errorf("pages are %v, want %v", got, want)
	}
}

func TestTheCauseIsThatOfTheInnermostHop(t *testing.T) {
	hop := func(previous, worker, next Party, status int, origin transaction.Origin, received int) Record {
		return Record{CallID: "c", Method: "INVITE", Previous: previous, Worker: worker, Next: next, Status: status, Origin: origin, Received: received}
	}
	relayed := func(status int, last ...Record) []Record {
		return append([]Record{
			hop(phone, p1, s1, status, transaction.Relayed, status), hop(p1, s1, i1, status, transaction.Relayed, status),
		}, last...)
	}
	earlier := hop(s1, i1, Party{}, 504, transaction.Overload, 0)
	earlier.CSeq = 7
	as, unavailable := Party{Name: "192.0.2.9:5060"}, hop(p1, s1, Party{}, 504, transaction.Local, 0)
	unavailable.Reason = "Application Server Unavailable"
	served := func(inner ...Record) []Record { return append(relayed(inner[0].Status)[:1], inner...) }
	for _, tt := range []struct {
		name    string
		records []Record
		want    string
	}{
		{"the P-CSCF sheds it", []Record{hop(phone, p1, Party{}, 503, transaction.Overload, 0)}, "overload of P-CSCF p1"},
		{"an emergency call", []Record{hop(phone, p1, Party{}, 380, transaction.Local, 0)}, "emergency calls are not served"},
		{"a challenge", []Record{hop(phone, p1, Party{}, 407, transaction.Local, 0)}, "challenged: not sent from the registered address"},
		{"the caller's S-CSCF is down", []Record{hop(phone, p1, Party{}, 504, transaction.NoRoute, 0)}, "no S-CSCF available"},
		{"a worker is silent", relayed(408, hop(s1, i1, s1, 408, transaction.Timeout, 0)), "timeout at or beyond S-CSCF s1"},
		{"callee not registered", relayed(480, hop(s1, i1, Party{}, 480, transaction.Local, 0)), "callee not registered"},
		{"an application server is silent", served(unavailable), "application server unavailable; see the log of S-CSCF s1"},
		{"an application server fails", served(hop(p1, s1, as, 500, transaction.Relayed, 503)), "rejected at or beyond application server 192.0.2.9:5060"},
		{"an application server times out", served(hop(p1, s1, as, 408, transaction.Timeout, 0)), "timeout at or beyond application server 192.0.2.9:5060"},
		{"an application server refuses the connection", served(hop(p1, s1, as, 500, transaction.Unreachable, 0)), "application server 192.0.2.9:5060 is unreachable"},
		{"an application server only relays", served(hop(p1, s1, as, 480, transaction.Relayed, 480),
			hop(as, s1, i1, 480, transaction.Relayed, 480), hop(s1, i1, Party{}, 480, transaction.Local, 0)), "callee not registered"},
		{"a hop has no record", relayed(504), "rejected at or beyond I-CSCF i1"},
		{"another transaction of the call is ignored", relayed(504, earlier), "rejected at or beyond I-CSCF i1"},
		{"both users share workers, and one of two phones is busy", relayed(486,
			hop(s1, p1, phone, 408, transaction.Timeout, 0), hop(s1, p1, phone, 486, transaction.Relayed, 486),
			hop(i1, s1, p1, 486, transaction.Relayed, 486), hop(s1, i1, s1, 486, transaction.Relayed, 486),
		), "callee busy"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			path := Path(tt.records[0], tt.records[1:])
			if _, got := Cause(path[len(path)-1]); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
