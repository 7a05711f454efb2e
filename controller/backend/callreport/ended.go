package callreport

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service"
)

// Records answers a query for call records, in a cluster or a ring.
type Records struct {
	// List returns a page of all nodes, and the number of those whose records may be missing.
	List func(context.Context, cdr.Query) (page []cdr.Record, more bool, silent int, err error)
	// Calls returns the calls in progress.
	Calls func(context.Context, api.CallQuery) (api.CallList, error)
}

// Page returns the records or calls that q asks for. A page that others follow may be short or empty.
func (s Records) Page(ctx context.Context, q api.CallRecordQuery) (api.CallRecordPage, error) {
	out := api.CallRecordPage{Filtered: q.Missed || q.Trunk != ""}
	ask, err := RecordQuery(q)
	if err != nil {
		return out, err
	}
	list := cdr.Lister(func(q cdr.Query) ([]cdr.Record, bool, error) {
		page, more, silent, err := s.List(ctx, q)
		out.Silent = max(out.Silent, silent)
		return page, more, err
	})
	if !q.ByCall && !q.Missed {
		page, more, err := list(ask)
		for _, r := range page {
			if ask.Wants(r) {
				out.Records = append(out.Records, recordOf(r))
			}
		}
		if more && len(page) > 0 {
			out.Next = nextOf(page[len(page)-1].Cursor())
		}
		return out, err
	}
	// Each page reads the files anew, so it takes enough legs to be filled in most cases.
	limit := cmp.Or(q.Limit, cdr.MaxPage)
	ask.Limit = min(100+3*limit, cdr.MaxPage)
	legs, next, err := list.Legs(ask)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return out, err
	}
	live := liveCalls{list: s.Calls}
	for i, leg := range legs {
		missed := leg.Call.Missed()
		if q.ByCall && (!leg.Lead || leg.Call.LacksCaller()) || q.Missed && !leg.Call.MissedBy(q.User) {
			continue
		}
		if len(out.Records)+len(out.Calls) == limit {
			next = legs[i-1].Cursor()
			break
		}
		summary := leg.Call.Summary()
		switch up := live.has(ctx, leg.Call, summary, missed); {
		case q.Missed && up && missed:
		case q.ByCall:
			call := api.EndedCall{CallRecord: recordOf(summary), Missed: missed && !up, InProgress: up, TakenBy: takenBy(leg.Call, summary)}
			for _, r := range leg.Call {
				call.Legs = append(call.Legs, recordOf(r))
			}
			out.Calls = append(out.Calls, call)
		default:
			out.Records = append(out.Records, recordOf(leg.Record))
		}
	}
	out.Next, out.Silent = nextOf(next), max(out.Silent, live.silent)
	return out, nil
}

// takenBy returns the user who has answered a leg that was for another number, or "".
func takenBy(c cdr.Call, summary cdr.Record) string {
	user := cdr.NumberIn(summary.Callee)
	diverted := slices.ContainsFunc(c, func(r cdr.Record) bool {
		return r.Callee == summary.Callee && r.Caller != "" && r.TrunkOut == "" && cdr.NumberIn(r.To) != user
	})
	if !diverted || summary.AnsweredBy != "" || isMediaServer(user) {
		return ""
	}
	return user
}

// isMediaServer reports whether the callee of a record is that of a cluster or of a ring.
func isMediaServer(user string) bool {
	return slices.Contains([]string{service.VoicemailUser, service.AttendantUser, service.AnnouncementUser, "media"}, user) ||
		strings.HasPrefix(user, service.ConferencePrefix)
}

func recordOf(r cdr.Record) api.CallRecord { return api.CallRecord(r.WithDialled()) }

func nextOf(last cdr.Cursor) string {
	if last.End.IsZero() {
		return ""
	}
	return last.End.Format(time.RFC3339Nano) + " " + last.ID
}

// liveCalls finds the calls of which only some legs have ended, as when one member of a group talks.
type liveCalls struct {
	list   func(context.Context, api.CallQuery) (api.CallList, error)
	first  *api.CallList // page of all calls
	silent int
}

// has reports whether a call goes on. Beyond the first page, it looks only for one that would count as missed.
func (l *liveCalls) has(ctx context.Context, legs cdr.Call, r cdr.Record, missed bool) bool {
	trunk := r.TrunkIn != "" || r.TrunkOut != ""
	if !trunk && r.ICID == "" || time.Since(r.End) > cdr.MaxCallAge {
		return false
	}
	if l.first == nil {
		l.first = new(l.query(ctx, ""))
	}
	calls := l.first.Calls
	if l.first.Next != "" && missed && trunk {
		calls = l.query(ctx, r.CallID).Calls
	}
	return slices.ContainsFunc(calls, func(c api.Call) bool {
		if c.ICID != "" && c.ICID == r.ICID && !slices.ContainsFunc(legs, func(leg cdr.Record) bool { return leg.CallID == c.CallID }) {
			return true
		}
		return trunk && c.CallID == r.CallID && (c.From == r.From || c.From == r.Caller || c.From == r.Callee)
	})
}

func (l *liveCalls) query(ctx context.Context, match string) api.CallList {
	list, err := l.list(ctx, api.CallQuery{Match: match, Limit: api.MaxPage})
	if err != nil { // the records are still worth showing, with the warning
		l.silent = 1
	}
	return list
}
