package ivr

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
)

const (
	rtpTimeout  = time.Minute
	holdTimeout = 10 * time.Minute
	maxDuration = 4 * time.Hour    // of a call
	minInterval = 90 * time.Second // RFC 4028 §4
	retryDelay  = 3 * time.Second  // of a refresh that was refused
)

// sessionTimer is the state of RFC 4028.
type sessionTimer struct {
	interval time.Duration // 0: none
	expires  time.Time
	refresh  time.Time // when the server refreshes; zero if the caller does, or a refresh is in progress
	update   bool      // the caller allows UPDATE
	inviting bool      // a re-INVITE of the server is in progress
}

func supportsTimer(m *sipmsg.Message) bool {
	options := slices.AppendSeq(slices.Collect(m.Elements(sipmsg.Supported)), m.Elements(sipmsg.Require))
	return slices.ContainsFunc(options, func(o string) bool { return strings.EqualFold(o, "timer") })
}

func sessionExpires(m *sipmsg.Message) (interval time.Duration, refresher string) {
	value, _ := m.Value(sipmsg.SessionExpires)
	number, params, _ := strings.Cut(value, ";")
	seconds, _ := strconv.ParseUint(strings.TrimSpace(number), 10, 32)
	refresher, _ = sipmsg.Params(";" + params).Value("refresher")
	return time.Duration(seconds) * time.Second, strings.ToLower(refresher)
}

func wholeSeconds(d time.Duration) string { return strconv.Itoa(int(d / time.Second)) }

// accept restarts the timer at a request, and completes the 2xx (RFC 4028 §9).
func (t *sessionTimer) accept(request, ok *sipmsg.Message) {
	t.update = t.update || slices.Contains(slices.Collect(request.Elements(sipmsg.Allow)), "UPDATE")
	interval, refresher := sessionExpires(request)
	if interval < minInterval {
		t.restart(0, false)
		return
	}
	if supportsTimer(request) {
		ok.Add(sipmsg.Require, "timer")
	} else {
		refresher = "uas"
	}
	if refresher != "uas" {
		refresher = "uac"
	}
	ok.Add(sipmsg.SessionExpires, wholeSeconds(interval)+";refresher="+refresher)
	t.restart(interval, refresher == "uas")
}

func (t *sessionTimer) restart(interval time.Duration, refreshes bool) {
	t.interval, t.expires, t.refresh = interval, time.Now().Add(interval-min(ackTimeout, interval/3)), time.Time{}
	if refreshes {
		t.refresh = time.Now().Add(interval / 2)
	}
}

// supervise refreshes the session, and ends a call whose caller is gone.
func (s *Session) supervise() {
	began, ticker := time.Now(), time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-s.done:
			return
		case <-ticker.C:
			s.check(began)
		}
	}
}

func (s *Session) check(began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	heard, held := s.activity()
	now, timeout := time.Now(), rtpTimeout
	if held || s.transfer != nil {
		timeout = holdTimeout
	}
	switch t := &s.timer; {
	case s.ended != "":
	case min(now.Sub(heard), now.Sub(s.active)) >= timeout:
		s.end("no RTP", true)
	case now.Sub(began) >= maxDuration:
		s.end("the call has lasted too long", true)
	case t.interval > 0 && !now.Before(t.expires):
		s.end("the session has expired", true)
	case !t.refresh.IsZero() && !now.Before(t.refresh) && s.pending == nil:
		s.refresh()
	}
}

// refresh sends an UPDATE or a re-INVITE (RFC 4028 §7.4).
func (s *Session) refresh() {
	t, method := &s.timer, "UPDATE"
	if !t.update {
		method = "INVITE"
	}
	m := s.request(method)
	m.Add(sipmsg.Supported, "timer")
	m.Add(sipmsg.SessionExpires, wholeSeconds(t.interval)+";refresher=uac")
	if t.refresh, t.inviting = (time.Time{}), method == "INVITE"; t.inviting {
		m.SetBody(sdp.ContentType, s.sdp.sent)
	}
	cseq, interval := s.dialog.CSeq, t.interval
	var final sync.Once
	s.endpoint.Send(m, func(r dialog.Response) {
		if r.Status() < 200 {
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if method == "INVITE" && r.Status() < 300 {
			s.endpoint.Send(s.endpoint.Account.ACK(&s.dialog, cseq), nil)
		}
		final.Do(func() { s.refreshed(r, interval) })
	})
}

func (s *Session) refreshed(r dialog.Response, interval time.Duration) {
	t := &s.timer
	invited := t.inviting
	t.inviting = false
	switch status := r.Status(); {
	case status == 408 || status == 481:
		s.end("the session refresh has failed", true)
	case status >= 300:
		t.refresh, t.update = time.Now().Add(retryDelay), t.update && status != 405 && status != 501
	default:
		granted, refresher := sessionExpires(r.Message)
		if granted >= minInterval {
			interval = granted
		}
		t.restart(interval, refresher != "uas")
		if s.dialog.Refresh(r.Message); invited {
			s.acceptAnswer(r.Message)
		}
	}
}
