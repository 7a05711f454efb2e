package backend

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/controller/consensus"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/report/trace"
)

// Trace asks every worker process for the messages of a call or a user and makes
// one list of them, with what happened to the cluster meanwhile.
func (s *Backend) Trace(ctx context.Context, q api.TraceQuery) (api.Trace, error) {
	ask := trace.Query{CallID: q.CallID, Limit: q.Limit, Bytes: rpc.MaxTrace}
	st := s.cfg.Controller.State()
	if q.CallID == "" {
		aor, err := resolveIdentity(st, s.home(), q.User)
		if err != nil {
			return api.Trace{}, err
		}
		ask.Users = s.home().Spellings(st, identities(st, aor))
	}
	var lists [][]trace.Message
	out := api.Trace{}
	out.Silent = s.cfg.Hub.AskAll(ctx, rpc.Trace, rpc.Encode(ask), func(b []byte) error {
		var m rpc.TraceReply
		if err := rpc.Decode(b, &m); err != nil {
			return err
		}
		for i := range m.Messages {
			m.Messages[i].Node = m.Node
		}
		lists, out.More = append(lists, m.Messages), out.More || m.More
		return nil
	})
	out.Silent += s.unlinked(func(state.Worker) bool { return true })
	if out.Silent > 0 && len(lists) == 0 {
		return api.Trace{}, silent(out.Silent)
	}
	found := callreport.Trace(&out, q.Limit, lists, parties{st, map[string]api.Party{}}.worker)
	if len(found) > 0 {
		out.Events = s.meanwhile(found[0].At, found[len(found)-1].At)
		if q.CallID != "" {
			out.Events = s.withAudioEvent(ctx, out.Events, q.CallID, found)
		}
	}
	return out, nil
}

// identities are all that a user is called and calls by, or only the given one if
// it is nobody's here.
func identities(st *state.State, aor string) []string {
	out := []string{aor}
	if sub, ok := st.SubscriberByIdentity(aor); ok {
		for _, id := range sub.Identities {
			if id.URI != aor {
				out = append(out, id.URI)
			}
		}
	}
	return out
}

// parties knows the workers of a trace.
type parties struct {
	st    *state.State
	known map[string]api.Party
}

// worker is an end of a hop inside.
func (p parties) worker(id string) api.Party {
	if known, ok := p.known[id]; ok {
		return known
	}
	out := api.Party{Worker: id}
	if w, ok := p.st.Worker(id); ok {
		out.Kind = string(w.Kind)
		if n, ok := p.st.Node(w.Node); ok && n.Service.IsValid() {
			out.Address = netip.AddrPortFrom(n.Service, n.Port(w.Kind)).String()
		}
	}
	p.known[id] = out
	return out
}

// tellLeaders tells of each change of the leader once, with the time without any.
func tellLeaders(all []consensus.Change, tell func(time.Time, string)) {
	for i, c := range all {
		switch {
		case c.Leader == "" && i == len(all)-1:
			tell(c.At, "no leader")
		case c.Leader == "": // told with the next one
		case i > 0 && all[i-1].Leader == "":
			gone := all[i-1].At
			tell(gone, fmt.Sprintf("no leader for %d ms, then %s is the leader", c.At.Sub(gone).Milliseconds(), c.Leader))
		default:
			tell(c.At, c.Leader+" is the leader")
		}
	}
}

// meanwhile lists which groups had another server, and when there was another
// leader, from a little before the first message until a little after the last.
func (s *Backend) meanwhile(first, last time.Time) (out []api.TraceEvent) {
	from, until := first.Add(-api.TraceMargin), last.Add(api.TraceMargin)
	if day := until.Add(-api.MaxTraceSpan); from.Before(day) {
		from = day
	}
	add := func(at time.Time, text string) {
		if !at.Before(from) && !at.After(until) {
			out = append(out, api.TraceEvent{At: at.UTC(), Text: text})
		}
	}
	for e := range s.cfg.Controller.State().Audit() {
		switch {
		case e.Group == 0: // it is not about who serves
		case e.What == "takeover" && strings.Contains(e.Detail, " to "+e.Target+", epoch "):
			add(time.UnixMilli(e.At), "group of "+e.Target+" is at its home worker again: "+e.Detail)
		case e.What == "takeover":
			add(time.UnixMilli(e.At), "group of "+e.Target+" failed over "+e.Detail)
		default:
			add(time.UnixMilli(e.At), e.Detail)
		}
	}
	tellLeaders(s.cfg.Controller.Leaders(), add)
	slices.SortStableFunc(out, func(a, b api.TraceEvent) int { return cmp.Compare(a.At.UnixNano(), b.At.UnixNano()) })
	return out[max(len(out)-api.MaxTrace, 0):]
}
