package ua

import (
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
)

// MinInterval is the shortest session interval (RFC 4028 §4).
const MinInterval = 90 * time.Second

const minSE = "Min-SE"

// parseInterval reads Session-Expires or Min-SE; 0 if it is malformed.
func parseInterval(value string) (time.Duration, sipmsg.Params) {
	number, _, _ := strings.Cut(value, ";")
	if number == "" {
		return 0, ""
	}
	seconds, err := strconv.ParseUint(strings.TrimSpace(number), 10, 32)
	if err != nil {
		return 0, ""
	}
	return time.Duration(seconds) * time.Second, sipmsg.Params(value[len(number):])
}

// SessionExpires returns the session interval of a message, 0 if it has none that is valid,
// and the refresher in lower case (RFC 4028 §4).
func SessionExpires(m *sipmsg.Message) (interval time.Duration, refresher string) {
	value, _ := m.Value(sipmsg.SessionExpires)
	interval, params := parseInterval(value)
	refresher, _ = params.Value("refresher")
	return interval, strings.ToLower(refresher)
}

// MinSE returns the highest Min-SE of a message; 0 if it has none (RFC 4028 §5).
func MinSE(m *sipmsg.Message) (least time.Duration) {
	for value := range m.Named(minSE) {
		interval, _ := parseInterval(value)
		least = max(least, interval)
	}
	return least
}

func wholeSeconds(d time.Duration) string { return strconv.FormatInt(int64(d/time.Second), 10) }

// Timer is what was agreed by RFC 4028. Its CBOR keys are stored.
type Timer struct {
	Interval  time.Duration `cbor:"1,keyasint,omitempty"` // 0: there is no timer
	Min       time.Duration `cbor:"2,keyasint,omitempty"` // the highest Min-SE so far
	Refresher bool          `cbor:"3,keyasint,omitempty"` // we are
	Update    bool          `cbor:"4,keyasint,omitempty"` // the peer allows UPDATE
}

func (t *Timer) header(uacRefreshes bool) string {
	if uacRefreshes {
		return wholeSeconds(t.Interval) + ";refresher=uac"
	}
	return wholeSeconds(t.Interval) + ";refresher=uas"
}

// request completes our INVITE or UPDATE (§7.4).
func (t *Timer) request(m *sipmsg.Message) {
	if t.Interval > 0 {
		m.Add(sipmsg.SessionExpires, t.header(t.Refresher))
	}
	if t.Min > 0 {
		m.AddNamed(minSE, wholeSeconds(t.Min))
	}
}

// Granted takes the 2xx to our INVITE or UPDATE (§7.2). If that has no timer, we refresh the one that we asked for.
func (t *Timer) Granted(ok *sipmsg.Message) {
	interval, refresher := SessionExpires(ok)
	if interval > 0 {
		t.Interval = max(interval, MinInterval)
	}
	t.Refresher, t.Update = refresher != "uas", t.Update || contains(ok.Elements(sipmsg.Allow), "UPDATE")
}

// Refused takes the refusal of our refresh, and returns the time until the next one. caller says
// whether we began the dialog.
func (t *Timer) Refused(status int, caller bool) time.Duration {
	if status == 491 {
		return GlareDelay(caller)
	}
	t.Update = t.Update && status != 405 && status != 501
	return t.Interval / 30
}

// raise takes a 422, and reports whether another request can succeed (§7.3).
func (t *Timer) raise(refusal *sipmsg.Message) bool {
	least := MinSE(refusal)
	if least <= t.Min {
		return false
	}
	t.Min, t.Interval, t.Refresher = least, max(t.Interval, least, MinInterval), true
	return true
}

// Accept takes the peer's INVITE or UPDATE, and completes the 2xx (§9).
func (t *Timer) Accept(request, ok *sipmsg.Message) {
	interval, refresher := SessionExpires(request)
	t.Interval, t.Min = 0, max(t.Min, MinSE(request))
	if t.Update = t.Update || contains(request.Elements(sipmsg.Allow), "UPDATE"); interval < MinInterval {
		return
	}
	supported := Supports(request, "timer")
	if t.Interval, t.Refresher = interval, refresher == "uas" || !supported; supported {
		ok.Add(sipmsg.Require, "timer")
	}
	ok.Add(sipmsg.SessionExpires, t.header(!t.Refresher))
}

// restartTimer begins a session interval (§10).
func (s *Session) restartTimer() {
	s.expiry.Stop()
	s.refresh.Stop()
	s.refreshDue = false
	t := s.state.Timer
	if t.Interval <= 0 {
		return
	}
	s.expiry.Start(s.cfg.Transport, t.Interval-min(transactionTimeout, t.Interval/3), func() { s.end(End{Cause: Expired, Status: 408}) })
	if t.Refresher {
		s.refreshAfter(t.Interval / 2)
	}
}

func (s *Session) refreshAfter(d time.Duration) {
	s.refresh.Start(s.cfg.Transport, d, func() {
		s.refreshDue = true
		s.sendDue()
	})
}

// refreshFailed tries again until the session expires.
func (s *Session) refreshFailed(r dialog.Response) {
	switch t, status := &s.state.Timer, r.Status(); {
	case DialogGone(status):
		s.end(End{Expired, status, r.Reason()})
	case t.Interval > 0:
		s.refreshAfter(t.Refused(status, s.state.Caller))
	}
	s.sendDue()
}
