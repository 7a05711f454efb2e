package pn

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/callreport"
	"bellwether/controller/link/rpc"
	"bellwether/cscf/alg"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/role"
	"bellwether/ha/chord"
	"bellwether/media/relay/session"
)

const (
	callsService = "calls"
	maxListed    = 1000 // halves in a reply, which may have 1 MB
)

// loadCalls reads what the journal has of calls and lamps, and has the other PNs' queries about them answered.
func (p *PN) loadCalls() {
	p.loadLamps()
	p.loadHalves()
	p.loadRecords()
	p.loadReports()
	handleAll(p, callsService, p.answerCalls)
	handleAll(p, endingService, p.answerEnding)
	handleAll(p, hangUpService, p.answerHangUp)
	handleAll(p, pickupService, p.answerPickup)
	handleAll(p, replaceService, p.answerReplace)
	handleAll(p, busyService, p.answerBusy)
	handleAll(p, roomService, p.answerRoom)
}

// startCalls waits for no other PN.
func (p *PN) startCalls() {
	p.startLamps()
	p.startRecords()
	p.endCallsOfRemoved()
	p.wg.Go(p.sweepHalves)
}

type callsReply struct {
	Halves rpc.CallsReply             `cbor:"1,keyasint"`
	Audio  map[string]session.Summary `cbor:"2,keyasint,omitempty"` // by Call-ID
}

func (p *PN) answerCalls(q rpc.CallsMsg) (callsReply, error) {
	var all []rpc.Call
	group := groupOf(p.self)
	p.sipMu.Lock()
	for h := range p.halves.all() {
		if !h.gone() {
			all = append(all, rpc.Call{
				CallID: h.CallID, From: h.From, To: h.To, State: h.State, Started: h.Started,
				Role: [...]string{"orig", "term"}[h.Side], Worker: string(p.self), PCSCF: group, Group: group,
				ICID: h.Leg.ICID, Callee: h.Callee, AnsweredBy: h.AnsweredBy,
			})
		}
	}
	p.sipMu.Unlock()
	q.Limit = min(q.Limit, maxListed)
	r := callsReply{Halves: q.Pick(all)}
	var callIDs []string
	for _, c := range r.Halves.Calls {
		callIDs = append(callIDs, c.CallID)
	}
	r.Audio = p.liveAudio(callIDs...)
	return r, nil
}

// liveAudio returns the quality of those calls that this PN relays.
func (p *PN) liveAudio(callIDs ...string) map[string]session.Summary {
	live, _ := role.AskOnce(p.ctx, p.alg.Queries().Respond, alg.SummaryQuery, callIDs) // else the calls have no figures
	found := map[string]session.Summary{}
	for id, l := range live {
		found[id] = l.Summary
	}
	return found
}

// Calls is that of admin.Source. The workers of a call are the PNs of its parties.
func (p *PN) Calls(ctx context.Context, q api.CallQuery) (api.CallList, error) {
	names := func() map[uint32]string {
		up, down := p.everyPN()
		all := map[uint32]string{}
		for _, pn := range slices.Concat(up, down) {
			all[groupOf(pn)] = string(pn)
		}
		return all
	}
	serving, audio := names(), map[string]session.Summary{}
	if q.Worker != "" { // perhaps an ordinary node that no reply has named yet
		serving[groupOf(chord.Peer(q.Worker))] = q.Worker
	}
	list, _, err := callreport.Calls(q, serving, func(m rpc.CallsMsg, got func(rpc.CallsReply)) int {
		return len(askAll(ctx, p, callsService, m, func(_ chord.Peer, r callsReply) {
			for id, summary := range r.Audio {
				audio[id] = audio[id].Worse(summary)
			}
			got(r.Halves)
		}))
	})
	if err == nil && q.Worker != "" && names()[groupOf(chord.Peer(q.Worker))] != q.Worker {
		return api.CallList{}, api.Errorf(api.NotFound, "there is no PN %.64q", q.Worker).Advise("see 'bellwether pn list'")
	}
	for i := range list.Calls {
		c := &list.Calls[i]
		c.POrig, c.PTerm, c.Audio = "", "", api.Audio(audio[c.CallID])
	}
	return list, err
}

// CallStats are the figures of one PN. The counters begin at its start.
type CallStats struct {
	InProgress    int    // calls with a party here
	Started       uint64 // calls of its phones and from its trunks
	Failed        uint64 // those of them that got 408 or 5xx
	Subscriptions int
	Emergency     []cdr.Record // the emergency calls among those started in the last ten minutes, once answered or refused

	Responses      [5]uint64 // final ones to its phones, from 2xx to 6xx
	FailedRequests uint64    // those of them that are 408 or 5xx

	QueuedRecords  int    // call records that wait for a file, or for the cluster
	RecordsError   string // why they cannot be stored; "": they can
	RecordsOneCopy bool   // no other PN has taken some of them for a minute
}

// CallStats waits for no other PN.
func (p *PN) CallStats() CallStats {
	s := CallStats{Subscriptions: p.lamps.Subscriptions() + p.notifier.Subscriptions(), RecordsError: p.cdrs.failure()}
	_, s.QueuedRecords = p.cdrs.count()
	s.RecordsOneCopy = p.replicator != nil && p.replicator.OneCopy()
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	calls := map[string]bool{}
	for h := range p.halves.all() {
		if !h.gone() {
			calls[h.CallID] = true
		}
	}
	s.InProgress, s.Started, s.Failed = len(calls), p.halves.started, p.halves.failed
	s.Emergency = slices.DeleteFunc(slices.Clone(p.halves.emergencies), func(r cdr.Record) bool { return time.Since(r.Start) > 10*time.Minute })
	s.Responses, s.FailedRequests = p.reports.responses, p.reports.failed
	return s
}
