package calls

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/controller/link/rpc"
	"bellwether/cscf/alg"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/role"
	"bellwether/ha/chord"
	"bellwether/media/relay/session"
)

const (
	callsService = "calls"
	maxListed    = 1000 // halves in a reply, which may have 1 MB
)

type callsReply struct {
	Halves rpc.CallsReply             `cbor:"1,keyasint"`
	Audio  map[string]session.Summary `cbor:"2,keyasint,omitempty"` // by Call-ID
}

func (cs *Calls) answerCalls(q rpc.CallsMsg) (callsReply, error) {
	var all []rpc.Call
	group := peers.GroupOf(cs.self)
	cs.sipMu.Lock()
	for h := range cs.halves.all() {
		if !h.gone() {
			all = append(all, rpc.Call{
				CallID: h.CallID, From: h.From, To: h.To, State: h.State, Started: h.Started,
				Role: [...]string{"orig", "term"}[h.Side], Worker: string(cs.self), PCSCF: group, Group: group,
				ICID: h.Leg.ICID, Callee: h.Callee, AnsweredBy: h.AnsweredBy,
			})
		}
	}
	cs.sipMu.Unlock()
	q.Limit = min(q.Limit, maxListed)
	r := callsReply{Halves: q.Pick(all)}
	var callIDs []string
	for _, c := range r.Halves.Calls {
		callIDs = append(callIDs, c.CallID)
	}
	r.Audio = cs.liveAudio(callIDs...)
	return r, nil
}

// liveAudio returns the quality of those calls that this PN relays.
func (cs *Calls) liveAudio(callIDs ...string) map[string]session.Summary {
	live, _ := role.AskOnce(cs.ctx, cs.alg.Queries().Respond, alg.SummaryQuery, callIDs) // else the calls have no figures
	found := map[string]session.Summary{}
	for id, l := range live {
		found[id] = l.Summary
	}
	return found
}

// List is that of admin.Source. The workers of a call are the PNs of its parties.
func (cs *Calls) List(ctx context.Context, q api.CallQuery) (api.CallList, error) {
	names := func() map[uint32]string {
		up, down := cs.peers.All()
		all := map[uint32]string{}
		for _, pn := range slices.Concat(up, down) {
			all[peers.GroupOf(pn)] = string(pn)
		}
		return all
	}
	serving, audio := names(), map[string]session.Summary{}
	if q.Worker != "" { // perhaps an ordinary node that no reply has named yet
		serving[peers.GroupOf(chord.Peer(q.Worker))] = q.Worker
	}
	list, _, err := callreport.Calls(q, serving, func(m rpc.CallsMsg, got func(rpc.CallsReply)) int {
		return len(peers.AskAll(ctx, cs.peers, callsService, m, func(_ chord.Peer, r callsReply) {
			for id, summary := range r.Audio {
				audio[id] = audio[id].Worse(summary)
			}
			got(r.Halves)
		}))
	})
	if err == nil && q.Worker != "" && names()[peers.GroupOf(chord.Peer(q.Worker))] != q.Worker {
		return api.CallList{}, api.Errorf(api.NotFound, "there is no PN %.64q", q.Worker).Advise("see 'bellwether pn list'")
	}
	for i := range list.Calls {
		c := &list.Calls[i]
		c.POrig, c.PTerm, c.Audio = "", "", api.Audio(audio[c.CallID])
	}
	return list, err
}

// Stats are the figures of one PN. The counters begin at its start.
type Stats struct {
	InProgress    int    // calls with a party here
	Started       uint64 // calls of its phones and from its trunks
	Failed        uint64 // those of them that got 408 or 5xx
	Subscriptions int
	Emergency     []cdr.Record // the emergency calls among those started in the last ten minutes, and those that ring

	QueuedRecords  int    // call records that wait for a file, or for the cluster
	RecordsError   string // why they cannot be stored; "": they can
	RecordsOneCopy bool   // no other PN has taken some of them for a minute
}

// Stats waits for no other PN.
func (cs *Calls) Stats() Stats {
	s := Stats{Subscriptions: cs.Lamps.Subscriptions(), RecordsError: cs.Records.Queue.failure()}
	_, s.QueuedRecords = cs.Records.Queue.Count()
	s.RecordsOneCopy = cs.Records.replicator != nil && cs.Records.replicator.OneCopy()
	cs.sipMu.Lock()
	defer cs.sipMu.Unlock()
	calls := map[string]bool{}
	for h := range cs.halves.all() {
		if !h.gone() {
			calls[h.CallID] = true
		}
	}
	s.InProgress, s.Started, s.Failed = len(calls), cs.halves.started, cs.halves.failed
	s.Emergency = slices.DeleteFunc(slices.Clone(cs.halves.emergencies), func(r cdr.Record) bool { return time.Since(r.Start) > 10*time.Minute })
	for invite, pending := range cs.halves.pending {
		if h := pending.Halves[CallerSide]; h != nil && h.Emergency && h.Invite != nil {
			s.Emergency = append(s.Emergency, h.unanswered(invite).Record())
		}
	}
	return s
}

// Begun counts the calls in progress whose caller is at this PN, so the PNs count each call once.
func (cs *Calls) Begun() int {
	cs.sipMu.Lock()
	defer cs.sipMu.Unlock()
	calls := map[string]bool{}
	for h := range cs.halves.all() {
		if h.Side == CallerSide && !h.gone() {
			calls[h.CallID] = true
		}
	}
	return len(calls)
}

// Page is that of admin.Source.
func (cs *Calls) Page(ctx context.Context, q api.CallRecordQuery) (api.CallRecordPage, error) {
	files := cs.Records.Files(ctx)
	if files == nil {
		return api.CallRecordPage{}, api.Errorf(api.NotFound, "the call records of this ring are at its cluster").
			Advise("run 'bellwether cdr list' on a node of the cluster")
	}
	return callreport.Records{Calls: cs.List, List: func(ctx context.Context, q cdr.Query) ([]cdr.Record, bool, int, error) {
		records, more := files.List(ctx, q)
		return records, more, len(files.Missing), nil
	}}.Page(ctx, q)
}

// RecordedCalls counts the calls in progress whose records are open here.
func (cs *Calls) RecordedCalls() int {
	open, _ := cs.Records.Queue.Count()
	cs.sipMu.Lock()
	defer cs.sipMu.Unlock()
	for _, h := range cs.halves.answered {
		if h.Side == CallerSide && h.gone() {
			open--
		}
	}
	return max(0, open)
}
