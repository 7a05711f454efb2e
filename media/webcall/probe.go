package webcall

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/ua"
)

const (
	probeInterval = 10 * time.Second
	probeRetry    = 2 * time.Second  // while the server seems down
	probeTimeout  = 10 * time.Second // enough to try three servers of one name
	// refusalMemory is how long a refused call counts. Visitors are told not to call, so only a later one can show a change.
	refusalMemory = 5 * time.Minute
)

// serverProbe finds out whether calls would reach the SIP server, by OPTIONS (RFC 3261 §11)
// and from the registration. Any response shows that the server is up. The probe answers no
// challenge. The zero value knows of no outage.
type serverProbe struct {
	mu           sync.Mutex
	status       int       // of the last response to a probe; 0: the server may ignore OPTIONS
	heard        time.Time // the last response
	unanswered   time.Time // the first probe since then
	unsent       string    // why a probe since then could not be sent
	registers    bool      // a REGISTER has ended
	registration error     // its result
	refused      time.Time // the last call, if the server did not let the account make it
}

// run probes until ctx ends. send is that of the user agent.
func (p *serverProbe) run(ctx context.Context, log *slog.Logger, account dialog.Account, send func(*sipmsg.Message, func(dialog.Response))) {
	var last time.Time
	for down := false; ; {
		if now := time.Now(); p.begin(now, last) {
			last = now
			d := account.New(sipmsg.KeepAliveCallID+rand.Text(), "", "sip:"+account.Domain)
			send(account.Request(&d, "OPTIONS"), func(r dialog.Response) { p.received(now, r) })
		}
		if !sleep(ctx, probeRetry) {
			return
		}
		outage := p.outage()
		if outage != "" && !down {
			log.Warn("web calls cannot reach the SIP server", "err", outage)
		} else if outage == "" && down {
			log.Info("web calls reach the SIP server again")
		}
		down = outage != ""
	}
}

// begin reports whether a probe is due, and notes it.
func (p *serverProbe) begin(now, last time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	due := last.IsZero() || !p.risksBan() && (now.Sub(last) >= probeInterval || p.unsent != "" || p.silent())
	if due && p.unanswered.IsZero() {
		p.unanswered = now
	}
	return due
}

// risksBan reports whether the server may not know the account. Asterisk logs each request of
// an unknown one, and fail2ban counts those lines.
func (p *serverProbe) risksBan() bool {
	if p.registers {
		return p.registration != nil && !errors.Is(p.registration, ua.ErrUnreachable)
	}
	return p.status == 401 || p.status == 403 || p.status == 407
}

// silent reports whether a response is missing that a running server would have sent.
func (p *serverProbe) silent() bool {
	return !p.unanswered.IsZero() && (p.status != 0 || errors.Is(p.registration, ua.ErrUnreachable))
}

func (p *serverProbe) hear() { p.heard, p.unanswered, p.unsent = time.Now(), time.Time{}, "" }

func (p *serverProbe) received(sent time.Time, r dialog.Response) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case r.Source.IsValid():
		p.status = r.Status()
		p.hear()
	case r.Status() == 408: // it was sent
		p.unsent = ""
	case sent.After(p.heard):
		p.unsent = r.Reason()
	}
}

// registered takes the result of a REGISTER.
func (p *serverProbe) registered(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.registers, p.registration = true, err; !errors.Is(err, ua.ErrUnreachable) {
		p.hear()
	}
}

// called takes the final status of a call to an agent.
func (p *serverProbe) called(status int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refused = time.Time{}
	if status == 401 || status == 403 || status == 407 {
		p.refused = time.Now()
	}
}

// outage returns why a call would fail, or "". A refused registration alone is no outage:
// a server may limit the contacts of an account, or trust the proxy by its address.
func (p *serverProbe) outage() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.unsent != "":
		return "the SIP server cannot be reached: " + p.unsent
	case p.silent() && time.Since(p.unanswered) >= probeTimeout:
		return "the SIP server does not respond"
	case (p.status == 401 || p.status == 407) && errors.Is(p.registration, ua.ErrCredentials):
		return "the SIP server refuses the user or the password"
	case p.registers && p.risksBan() && time.Since(p.refused) < refusalMemory:
		return "the SIP server refuses the registration and the calls of the account"
	}
	return ""
}
