package phone

import "time"

// Habit is how a phone on TCP, TLS or WebSocket treats its connection: as the client of
// that name does with its default timers. None of them waits for the answer to a
// keep-alive, or repeats a request over its next connection.
//
// Its methods are pure; draw is a random number in [0, 1).
type Habit uint8

// The habits. The zero Habit is that of a UE, which reconnects eagerly.
const (
	Linphone Habit = 1 + iota // redials at once, but 60 s after a failure
	JsSIP                     // redials after 2 s, and up to 30 s after a failure
	PJSUA                     // redials after 0 to 10 s, but 300 s after a failure
	Baresip                   // ignores a closed connection until its refresh
)

// Habits returns all of them, the quickest first.
func Habits() []Habit { return []Habit{Linphone, JsSIP, PJSUA, Baresip} }

var habits = [...]struct {
	name      string
	expires   time.Duration // that it asks for
	keepAlive time.Duration // 0: none
}{
	{"UE", 600 * time.Second, keepAlive},
	Linphone: {"linphone", time.Hour, 30 * time.Second},
	JsSIP:    {"JsSIP", 600 * time.Second, 0},
	PJSUA:    {"pjsua", 300 * time.Second, 90 * time.Second},
	Baresip:  {"baresip", time.Hour, 0},
}

func (h Habit) String() string { return habits[h].name }

// redial is the pause after the end of a registered connection; ok is false if the phone
// does nothing about it.
func (h Habit) redial(draw float64) (pause time.Duration, ok bool) {
	switch h {
	case JsSIP:
		return 2 * time.Second, true
	case PJSUA:
		return share(10*time.Second, draw), true
	}
	return 0, h != Baresip
}

// backOff is the pause after so many attempts in a row, one or more, failed to connect or to register.
func (h Habit) backOff(failures int, draw float64) time.Duration {
	doublings := min(failures, 6)
	switch h {
	case Linphone:
		return time.Minute
	case JsSIP:
		return min(max(share(2*time.Second<<doublings, draw), 2*time.Second), 30*time.Second)
	case PJSUA:
		return 300 * time.Second
	}
	return share(min(30*time.Second<<doublings, 1800*time.Second), (1+draw)/2) // RFC 5626 §4.5
}

// refresh is the pause after a registration that was granted for a time.
func (h Habit) refresh(granted time.Duration) time.Duration {
	if h == JsSIP || h == PJSUA {
		return max(granted-5*time.Second, granted/2)
	}
	return granted * 9 / 10
}

// Delay is the longest that a phone lets pass between the end of its connection and its
// first attempt, if its registration was granted for a time.
func (h Habit) Delay(granted time.Duration) time.Duration {
	if pause, ok := h.redial(1); ok {
		return pause
	}
	return h.refresh(granted)
}

func share(d time.Duration, of float64) time.Duration { return time.Duration(float64(d) * of) }
