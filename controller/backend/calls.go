package backend

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

// askCalls asks every worker process for halves of calls, and returns how many did
// not answer, or are not linked though they have some.
func (s *Backend) askCalls(ctx context.Context, m rpc.CallsMsg, got func(rpc.CallsReply)) (missing int) {
	missing = s.cfg.Hub.AskAll(ctx, rpc.Calls, rpc.Encode(m), func(b []byte) error {
		var r rpc.CallsReply
		if err := rpc.Decode(b, &r); err != nil {
			return err
		}
		if r.Orig+r.Term == 0 && len(r.Calls) > 0 { // of an older version, which sends all
			r = m.Pick(r.Calls)
		}
		got(r)
		return nil
	})
	st := s.cfg.Controller.State()
	return missing + s.unlinked(func(w state.Worker) bool { return w.Kind.Is(state.ReportsCalls) && serves(st, w.ID, w.Kind) })
}

// halves goes through what the S-CSCFs know of calls, each half of a call by
// itself, and returns how many worker processes did not say.
func (s *Backend) halves(ctx context.Context, got func(rpc.Call)) (missing int) {
	return s.askCalls(ctx, rpc.CallsMsg{}, func(r rpc.CallsReply) {
		for _, c := range r.Calls {
			got(c)
		}
	})
}

// Calls has the worker processes filter, order and cut: only what may be on the
// page comes here. The two halves of a call may be at different ones, and only one
// of them may match. A call has its place where its originating half has it or, if
// that one does not match, the other; what is not listed of it is asked for.
func (s *Backend) Calls(ctx context.Context, q api.CallQuery) (api.CallList, error) {
	st := s.cfg.Controller.State()
	ask, err := asked(st, q)
	if err != nil {
		return api.CallList{}, err
	}
	if q.Worker != "" && len(ask.Groups) == 0 { // it serves nobody
		return api.CallList{}, nil
	}
	w := window{ask: ask, limit: q.Limit, halves: map[string][]rpc.Call{}}
	missing := s.askCalls(ctx, ask, w.add)
	if missing > 0 && w.answers == 0 {
		return api.CallList{}, silent(missing)
	}
	leading, next := w.cut()
	var single []string
	for _, c := range leading {
		if len(w.halves[c.CallID]) < 2 {
			single = append(single, c.CallID)
		}
	}
	if len(single) > 0 {
		s.askCalls(ctx, rpc.CallsMsg{CallIDs: single}, func(r rpc.CallsReply) {
			for _, c := range r.Calls {
				w.join(c)
			}
		})
	}
	out := api.CallList{Total: max(w.orig, w.term), Silent: missing}
	if next != (rpc.CallAt{}) {
		out.Next = strconv.FormatInt(next.Began, 10) + " " + url.QueryEscape(next.Text) + " " + next.CallID
	}
	for _, c := range leading {
		if c, ok := w.call(st, c); ok {
			out.Calls = append(out.Calls, c)
		}
	}
	s.addAudio(ctx, out.Calls)
	return out, nil
}

// asked is what the worker processes are asked for. Of each of them as many halves
// can come first as are in a whole page.
func asked(st *state.State, q api.CallQuery) (rpc.CallsMsg, error) {
	m := rpc.CallsMsg{Match: strings.ToLower(strings.TrimSpace(q.Match)), State: q.State, Limit: 2 * q.Limit}
	column, down := q.Sort.Column()
	if m.Down = down; column != "started" {
		m.By = rpc.Column(column)
	}
	if m.By == rpc.ByWorker {
		m.Names = map[uint32]string{}
		for g := range st.Groups() {
			m.Names[g.ID] = g.Serving
		}
	}
	if q.Worker != "" {
		if _, ok := st.Worker(q.Worker); !ok {
			return m, noWorker(q.Worker)
		}
		for g := range st.Groups() {
			if g.Serving == q.Worker {
				m.Groups = append(m.Groups, g.ID)
			}
		}
	}
	if q.After != "" {
		at := strings.SplitN(q.After, " ", 3)
		if len(at) < 3 || at[2] == "" {
			return m, noPlace("after", q.After)
		}
		began, err1 := strconv.ParseInt(at[0], 10, 64)
		text, err2 := url.QueryUnescape(at[1])
		if err1 != nil || err2 != nil {
			return m, noPlace("after", q.After)
		}
		m.After = rpc.CallAt{Began: began, Text: text, CallID: at[2]}
	}
	return m, nil
}

func noPlace(what, text string) error {
	return api.Errorf(api.Invalid, "%s is %q, which is not a page cursor", what, text).Advise("give the next or prev of the previous page")
}

// window is what the worker processes know of a page.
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
func (w *window) call(st *state.State, lead rpc.Call) (api.Call, bool) {
	out := api.Call{CallID: lead.CallID, Started: lead.Started}
	for _, c := range w.halves[lead.CallID] {
		p, _ := st.Group(c.PCSCF)
		// The originating half knows the identities as they were dialled.
		if c.Role == "orig" {
			out.From, out.To, out.State, out.SOrig, out.POrig = c.From, c.To, c.State, c.Worker, p.Serving
		} else {
			if out.SOrig == "" {
				out.From, out.To, out.State = c.From, c.To, c.State
			}
			out.STerm, out.PTerm = c.Worker, p.Serving
		}
	}
	return out, !w.follows(lead) && (w.ask.State == "" || out.State == w.ask.State)
}
