package rx

import (
	"errors"
	"slices"
	"time"

	"bellwether/cscf/diameter"
	"bellwether/cscf/report/trace"
)

const (
	maxWorkers  = 64 // requests of a group that are under way
	servingPoll = 20 * time.Millisecond
	strPatience = time.Hour
)

// schedule queues a session for which something is due. The caller holds mu, as it does for step.
func (t *Sessions) schedule(s *session) {
	if due := s.Cause != "" || s.over() && s.open || s.needsAAR(); !due || s.busy || s.writes > 0 || time.Now().Before(s.notBefore) {
		return
	}
	s.busy, t.queue = true, append(t.queue, s)
	if t.workers < maxWorkers {
		t.workers++
		go t.work()
	}
}

func (t *Sessions) work() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(t.queue) > 0 && t.ctx.Err() == nil {
		if !t.env.Serving() {
			t.after(servingPoll, func() { go t.work() })
			return
		}
		s := t.queue[0]
		t.queue[0], t.queue = nil, t.queue[1:]
		if ended := s.Call.Ended; t.step(s) || s.Call.Ended != ended {
			s.repeats = 0
		} else {
			t.pause(s, time.Second<<min(s.repeats, 3))
			s.repeats++
		}
		s.busy = false
		t.save(nil, s)
	}
	t.workers--
}

func (t *Sessions) pause(s *session, d time.Duration) {
	s.notBefore = time.Now().Add(d)
	t.after(d, func() { t.schedule(s) })
}

// step does what is due, and returns false if some of it must be repeated.
func (t *Sessions) step(s *session) (done bool) {
	done = s.Cause == "" || t.endCall(s)
	switch {
	case s.writes > 0:
	case s.over() && s.open:
		return t.terminate(s) && done
	case s.needsAAR():
		return t.authorize(s) && done
	}
	return done
}

// authorize sends an AAR, and reports whether the PCRF has decided.
func (t *Sessions) authorize(s *session) bool {
	wanted := s.Call.service()
	if len(wanted.Components)+len(s.Granted) == 0 {
		s.decided = wanted
		return true
	}
	result, err := t.askAudioFirst(s, wanted)
	f, decided := unanswered, err == nil && !transient(result)
	if decided {
		s.decided = wanted
	}
	switch {
	case result.OK() || t.ctx.Err() != nil:
		return true
	case err == nil:
		f = refusal(result, s.Handset.Addr)
	case errors.Is(err, diameter.ErrNoPeer):
		f = unreachable
	}
	if decided || s.repeats == 0 {
		t.report(s.Handset, f)
		if len(s.Granted) == 0 || result == diameter.IPCANSessionNotAvailable {
			t.endIfRequired(s)
		}
	}
	return decided
}

// askAudioFirst is ask, at which a refusal of video does not cost the audio its bearer.
func (t *Sessions) askAudioFirst(s *session, wanted service) (diameter.Result, error) {
	voice := service{slices.DeleteFunc(slices.Clone(wanted.Components), isVideo), wanted.Forked}
	if len(voice.Components) == 0 || voice.equal(wanted) {
		return t.ask(s, wanted)
	}
	// Open5GS notes the filters of a refused AAR, and leaves them out of its later rules. So new
	// filters of audio do not travel with video that has yet to be granted.
	if !slices.ContainsFunc(s.Granted, isVideo) && !slices.Equal(voice.Components, s.Granted) {
		if result, err := t.ask(s, voice); !result.OK() {
			return result, err
		}
	}
	result, err := t.ask(s, wanted)
	if err != nil || result.OK() || transient(result) {
		return result, err
	}
	// It also forgets the session of a refused update, and would keep its rule for ever.
	if result, err = t.ask(s, voice); result.OK() {
		t.report(s.Handset, videoRefused)
	}
	return result, err
}

func (t *Sessions) ask(s *session, wanted service) (diameter.Result, error) {
	wasOpen := s.open
	s.open = true
	answer, err := t.send(s, diameter.AA, aar(s.Handset.User, s.Handset.Addr, wanted, s.Granted)...)
	if err != nil {
		s.open = wasOpen || !errors.Is(err, diameter.ErrNoPeer)
		return 0, err
	}
	if s.open = wasOpen; answer.Result().OK() {
		if s.PCRF.Host == "" {
			t.counters.Inc("bearer_granted")
		}
		s.PCRF = diameter.Identity{Host: answer.Printable(diameter.OriginHost), Realm: answer.Printable(diameter.OriginRealm)}
		s.open, s.Granted = true, wanted.Components
	}
	return answer.Result(), nil
}

// terminate sends an STR, and reports whether the session is closed.
func (t *Sessions) terminate(s *session) bool {
	if s.Call.Ended && time.Since(s.EndedAt) > strPatience {
		t.counters.Inc("bearer_abandoned")
		s.open = false
		return true
	}
	cause := uint32(logout)
	if s.Aborted {
		cause = administrative
	}
	answer, err := t.send(s, diameter.SessionTermination, diameter.TerminationCause.Uint32(cause))
	if err != nil || transient(answer.Result()) {
		return false
	}
	if s.open = false; answer.Result().OK() {
		t.counters.Inc("bearer_released")
	} else {
		t.counters.Inc("bearer_release_refused")
	}
	return true
}

// send releases mu while it waits.
func (t *Sessions) send(s *session, command diameter.Command, avps ...diameter.AVP) (answer *diameter.Message, err error) {
	now := *s
	t.unlocked(func() {
		answer, err = t.client.request(t.ctx, command, now.ID, now.PCRF, avps, func(m *diameter.Message) { t.trace(&now, m, m.IsRequest()) })
	})
	return answer, err
}

func (t *Sessions) trace(s *session, m *diameter.Message, sent bool) {
	hop := trace.Message{At: time.Now(), From: trace.PCRF, To: t.env.Group.Serving, Raw: trace.RxMessage(m.String(), s.Handset.User, s.CallID, s.Call.Caller == Phone)}
	if sent {
		hop.From, hop.To = hop.To, hop.From
	}
	t.env.Trace(&hop)
}
