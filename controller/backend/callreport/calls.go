// Package callreport makes one answer of the admin API from what several processes know of
// calls: those in progress, their records, their messages and their failures. The processes are
// the worker processes of a cluster, or the PNs of a ring.
//
// It sends no query itself and keeps nothing.
//
// Invariant: a call, a record or a failure is listed once. Failure mode: what only a silent
// process knows is missing, and the answer counts such processes.
package callreport

import (
	"net/url"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service"
)

// Calls returns a page of the calls in progress, and whether any process answered. serving names
// the worker of each group. askAll sends a query to all processes, and counts the silent ones.
//
// The two halves of a call may be at different processes, and only one of them may match. A call
// has its place where its originating half has it or, if that one does not match, the other; what
// is not listed of it is asked for.
func Calls(q api.CallQuery, serving map[uint32]string, askAll func(rpc.CallsMsg, func(rpc.CallsReply)) int) (out api.CallList, answered bool, err error) {
	ask, err := asked(serving, q)
	if err != nil || q.Worker != "" && len(ask.Groups) == 0 { // it serves nobody
		return out, false, err
	}
	w := window{ask: ask, limit: q.Limit, halves: map[string][]rpc.Call{}}
	out.Silent = askAll(ask, w.add)
	leading, next := w.cut()
	var single []string
	for _, c := range leading {
		if len(w.halves[c.CallID]) < 2 {
			single = append(single, c.CallID)
		}
	}
	if len(single) > 0 {
		askAll(rpc.CallsMsg{CallIDs: single}, func(r rpc.CallsReply) {
			for _, c := range r.Calls {
				w.join(c)
			}
		})
	}
	out.Total = max(w.orig, w.term)
	if next != (rpc.CallAt{}) {
		out.Next = strconv.FormatInt(next.Began, 10) + " " + url.QueryEscape(next.Text) + " " + next.CallID
	}
	for _, c := range leading {
		if c, ok := w.call(serving, c); ok {
			out.Calls = append(out.Calls, c)
		}
	}
	return out, w.answers > 0, nil
}

// asked is what the processes are asked for. Of each of them as many halves
// can come first as are in a whole page.
func asked(serving map[uint32]string, q api.CallQuery) (rpc.CallsMsg, error) {
	m := rpc.CallsMsg{Match: strings.ToLower(strings.TrimSpace(q.Match)), State: q.State, Limit: 2 * q.Limit}
	column, down := q.Sort.Column()
	if m.Down = down; column != "started" {
		m.By = rpc.Column(column)
	}
	if m.By == rpc.ByWorker {
		m.Names = serving
	}
	for g, worker := range serving {
		if q.Worker != "" && worker == q.Worker {
			m.Groups = append(m.Groups, g)
		}
	}
	if q.After != "" {
		at := strings.SplitN(q.After, " ", 3)
		if len(at) < 3 || at[2] == "" {
			return m, NoPlace("after", q.After)
		}
		began, err1 := strconv.ParseInt(at[0], 10, 64)
		text, err2 := url.QueryUnescape(at[1])
		if err1 != nil || err2 != nil {
			return m, NoPlace("after", q.After)
		}
		m.After = rpc.CallAt{Began: began, Text: text, CallID: at[2]}
	}
	return m, nil
}

// NoPlace is the error for a parameter that is no page cursor.
func NoPlace(what, text string) error {
	return api.Errorf(api.Invalid, "%s is %q, which is not a page cursor", what, text).Advise("give the next or prev of the previous page")
}

// window is what the processes know of a page.
type window struct {
	ask        rpc.CallsMsg
	limit      int
	listed     []rpc.Call            // halves that may be on the page
	halves     map[string][]rpc.Call // by Call-ID, at most one of each role
	answers    int
	orig, term int
	more       bool
	until      rpc.CallAt // if more: up to where nothing is missing
}

func (w *window) add(r rpc.CallsReply) {
	w.answers++
	w.orig, w.term = w.orig+r.Orig, w.term+r.Term
	for _, c := range r.Calls {
		w.listed = append(w.listed, c)
		w.join(c)
	}
	if n := len(r.Calls); r.More && n > 0 {
		if last := w.ask.At(r.Calls[n-1]); !w.more || w.ask.Order(last, w.until) < 0 {
			w.more, w.until = true, last
		}
	}
}

func (w *window) join(c rpc.Call) {
	if !slices.ContainsFunc(w.halves[c.CallID], func(o rpc.Call) bool { return o.Role == c.Role }) {
		w.halves[c.CallID] = append(w.halves[c.CallID], c)
	}
}

// cut returns the halves that lead the calls which the page can have, and where the
// next one begins; the zero value: there is none.
func (w *window) cut() (leading []rpc.Call, next rpc.CallAt) {
	slices.SortFunc(w.listed, func(a, b rpc.Call) int { return w.ask.Order(w.ask.At(a), w.ask.At(b)) })
	on := map[string]bool{}
	for _, c := range w.listed {
		switch at := w.ask.At(c); {
		case w.more && w.ask.Order(at, w.until) > 0:
			return leading, w.until
		case on[c.CallID]:
			next = at
		case w.follows(c):
		case len(leading) == w.limit:
			return leading, next
		default:
			on[c.CallID] = true
			leading, next = append(leading, c), at
		}
	}
	if w.more {
		return leading, w.until
	}
	return leading, rpc.CallAt{}
}

// follows reports whether the call of a half has its place elsewhere: where its
// originating half has it, as far as that is known.
func (w *window) follows(c rpc.Call) bool {
	return c.Role != "orig" && slices.ContainsFunc(w.halves[c.CallID], func(o rpc.Call) bool { return o.Role == "orig" && w.ask.Matches(o) })
}

// call makes one of the halves of a call, given the one that leads it. It is false if
// the call is on another page, or does not match as a whole.
func (w *window) call(serving map[uint32]string, lead rpc.Call) (api.Call, bool) {
	out := api.Call{CallID: lead.CallID, Started: lead.Started}
	for _, c := range w.halves[lead.CallID] {
		// The originating half knows the identities as they were dialled.
		if c.Role == "orig" {
			out.From, out.To, out.State, out.SOrig, out.POrig = c.From, c.To, c.State, c.Worker, serving[c.PCSCF]
			setAnswer(&out, c)
		} else {
			if out.SOrig == "" {
				out.From, out.To, out.State = c.From, c.To, c.State
				setAnswer(&out, c)
			}
			out.STerm, out.PTerm = c.Worker, serving[c.PCSCF]
		}
	}
	return out, !w.follows(lead) && (w.ask.State == "" || out.State == w.ask.State)
}

func setAnswer(out *api.Call, c rpc.Call) {
	out.ICID, out.Callee, out.AnsweredBy = c.ICID, c.Callee, c.AnsweredBy
	if isMediaServer(cdr.NumberIn(c.Callee)) && !strings.HasPrefix(cdr.NumberIn(c.Callee), service.ConferencePrefix) {
		out.Callee = ""
	}
}
