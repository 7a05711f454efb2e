package chain

import (
	"strings"
	"time"
)

const (
	announcement = 4 * time.Second // the longest sentence of a room, a mailbox or the menu
	beep         = time.Second
	maxRecording = 2 * time.Minute
	maxSpeakers  = 3 // that the room mixes
)

// sound is what a service plays.
type sound int

const (
	ownTone  sound = iota // its greeting or prompt
	noTone                // silence, or speech
	anySound              // either
)

func (w *world) newRoom() *leg {
	l := &leg{service: Room}
	w.room = append(w.room, l)
	return l
}

func (w *world) newMenu() *leg {
	l := &leg{service: Menu}
	w.play(l, PromptTime, func() { l.timer = w.after(MenuTimeout, announcement, func() { w.end(l) }) })
	return l
}

// repeatMenu follows a transfer that has failed.
func (w *world) repeatMenu(l *leg) {
	l.sound = anySound
	l.timer = w.after(PromptTime+MenuTimeout, 3*announcement, func() { w.end(l) })
}

func (w *world) play(l *leg, d time.Duration, then func()) {
	l.timer = w.after(d, beep, func() {
		l.sound = noTone
		then()
	})
	l.timer.harmless = true
}

func (w *world) newMailbox(user string) *leg {
	l := &leg{service: MailboxPrefix + user}
	w.play(l, GreetingTime, func() {
		l.message = w.messages[user]
		l.message.least++
		l.message.most++
		l.timer = w.after(maxRecording, announcement, func() { w.end(l) })
		w.settling = beep
	})
	return l
}

// mayLeaveMessage is for a call that ends within releaseTime. The leg may be nil, or no mailbox's.
func (w *world) mayLeaveMessage(l *leg) {
	if l != nil && l.message == nil && strings.HasPrefix(l.service, MailboxPrefix) {
		w.messages[strings.TrimPrefix(l.service, MailboxPrefix)].most++
	}
}

// pause stops the clock of a service whose caller holds the call. Its timer keeps the time that is left.
func (w *world) pause(l *leg) {
	if t := l.timer; t != nil && w.signalsHold(l.peer.party) {
		w.stop(t)
		t.span = span{max(t.from-w.event.to, 0), t.to - w.event.from}
		if !t.harmless && l.message == nil { // the wait for a key goes on
			t.from = 0
		}
	}
}

// signalsHold reports whether the office learns of a party's hold.
func (w *world) signalsHold(p *party) bool {
	return !p.outside() || !w.site["provider"].Has("hides-hold")
}

func (w *world) proceed(l *leg) {
	if t := l.timer; t != nil && w.signalsHold(l.peer.party) {
		l.timer = w.after(t.from, t.to-t.from, t.fire)
		l.timer.harmless = t.harmless
	}
}

// handOver gives a service's leg to another caller. A mailbox may go on, or begin again.
func (w *world) handOver(l *leg) {
	user, isMailbox := strings.CutPrefix(l.service, MailboxPrefix)
	switch {
	case isMailbox:
		w.stop(l.timer)
		l.sound, l.message = anySound, w.messages[user]
		l.message.most++
		w.settling = GreetingTime + 2*beep
		l.timer = w.after(maxRecording/2, maxRecording, func() { w.end(l) })
	case l.service == Menu:
		w.stop(l.timer)
		l.sound = anySound
		l.timer = w.after(0, PromptTime+MenuTimeout+announcement, func() { w.end(l) })
	}
}

// interrupt allows each service to begin its prompt or its wait again, after a failover.
func (w *world) interrupt() {
	for _, p := range w.parties {
		for _, l := range p.legs {
			s, again := l.peer, GreetingTime
			if s == nil || s.timer == nil {
				continue
			}
			if s.service == Menu {
				again = PromptTime + MenuTimeout
			}
			if !l.held { // else its timer has the time that is left
				again += w.event.to
			}
			s.timer.to = max(s.timer.to, again+announcement)
		}
	}
}
