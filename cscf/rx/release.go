package rx

import (
	"slices"
	"time"

	"bellwether/cscf/diameter"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	abortDelay    = 50 * time.Millisecond // lets the ASA leave before the STR
	auditInterval = time.Minute
	maxAudited    = 500 // calls in one query
)

// notify takes an ASR or a RAR, and reports whether its session is one of t.
func (t *Sessions) notify(m, answer *diameter.Message) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.byID[m.Text(diameter.SessionID)]
	if s == nil {
		return false
	}
	t.trace(s, m, false)
	t.trace(s, answer, true)
	reportsLoss := slices.ContainsFunc(m.AVPs, func(a diameter.AVP) bool {
		return a.Attribute == diameter.SpecificAction && (a.Uint32() == bearerReleased || a.Uint32() == allocationFailed)
	})
	switch {
	case s.over():
	case m.Command == diameter.AbortSession:
		t.counters.Inc("bearer_aborted")
		s.Aborted, s.Cause = true, release.NoBearer
		t.pause(s, abortDelay)
	case reportsLoss:
		if t.report(s.Handset, lost); !onlyVideo(m, s.Granted) {
			t.endIfRequired(s)
		}
	}
	t.save(nil, s)
	return true
}

// onlyVideo reports whether a RAR concerns no audio. One without Flows concerns everything.
func onlyVideo(rar *diameter.Message, granted []component) bool {
	for flows := range rar.All(diameter.Flows) {
		if i := findComponent(granted, flows.Group().Uint32(diameter.MediaComponentNumber)); i >= 0 && !isVideo(granted[i]) {
			return false
		}
	}
	return rar.Has(diameter.Flows)
}

func (t *Sessions) endIfRequired(s *session) {
	if value, _ := t.env.State().Setting(RequiredSetting); value == "on" && !s.over() {
		s.Cause = release.NoBearer
	}
}

// endCall ends the call of a session, unless it is an emergency call, and reports whether that is
// confirmed. It releases mu while it waits.
func (t *Sessions) endCall(s *session) (done bool) {
	order := release.Order{CallID: release.Listed(s.CallID), Party: s.Handset.IMPI, Cause: s.Cause}
	order.DryRun = s.Call.Caller == Far && !s.Call.Answered // the callee's other phones ring on
	var result release.Result
	t.unlocked(func() {
		r, failed := release.Client(t.env.Query).End(t.ctx, t.env.State(), order)
		result, done = r, len(failed) == 0
	})
	if order.DryRun && len(result.Emergency) == 0 {
		t.reject(s.CallID, slices.Clone(s.Call.Branches), order.Cause)
		return false // the phone may answer first
	}
	if done {
		s.Cause = ""
	}
	return done
}

// reject refuses pending INVITEs in the name of their phone, which gets a CANCEL.
func (t *Sessions) reject(callID string, branches []string, cause string) {
	t.unlocked(func() {
		t.env.Do(callID, func(l *transaction.Layer, err error) {
			if err != nil {
				return
			}
			var invites []*transaction.Request
			l.Each(func(r *transaction.Request) bool {
				if m := r.Message; !r.Finished() && m.Method() == "INVITE" && m.CallID() == callID && slices.Contains(branches, branchOf(m)) {
					invites = append(invites, r)
				}
				return true
			})
			for _, r := range invites {
				t.Fail(r.Message)
				r.Reply(480, "", func(m *sipmsg.Message) { m.Add(sipmsg.ReasonHeader, cause) })
			}
		})
	})
}

func (t *Sessions) scheduleAudit() {
	if !t.auditing && len(t.byCall) > 0 {
		t.auditing = true
		t.after(auditInterval, func() { go t.audit() })
	}
}

// audit ends the sessions whose calls no S-CSCF has had twice in a row, as after an expired
// session timer. It also renews the records of long calls.
func (t *Sessions) audit() {
	t.mu.Lock()
	defer t.mu.Unlock()
	var all []*session
	for _, sessions := range t.byCall {
		all = append(all, sessions...)
	}
	for some := range slices.Chunk(all, maxAudited) {
		var over map[string]bool
		ids := make([]string, len(some))
		for i, s := range some {
			ids[i] = release.Listed(s.CallID)
		}
		t.unlocked(func() { over = release.Client(t.env.Query).Audit(t.ctx, t.env.State(), ids) })
		for i, s := range some {
			s.Call.Ended = s.Call.Ended || s.doubted && over[ids[i]]
			if s.doubted = over[ids[i]]; s.Call.Ended || time.Since(s.storedAt) > recordLifetime/2 {
				t.save(nil, s)
			}
		}
	}
	t.auditing = false
	t.scheduleAudit()
}
