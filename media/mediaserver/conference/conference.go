// Package conference is the audio conference rooms of a media server: the dialogue that lets a
// caller in, and a mixer for each room that has members.
//
// It does not know which rooms exist or which server has them, and has no moderator and no
// conference event package (RFC 4575).
//
// Invariants: a member hears the three loudest members, but never itself. Those who only listen
// share one encoder for each codec.
//
// Failure modes: a room has no record of its own. Each call's checkpoint names its room, so a
// successor puts the members back without a PIN. It starts counting wrong PINs anew.
//
// Lock order: a mixer, an ivr.Leg, a jitter buffer.
package conference

import (
	"errors"
	"log/slog"
	"sync"
	"time"

	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/prompt"
)

// MaxMembers is the size of a full room.
const MaxMembers = 64

const (
	dialogue   = "conference"
	pinTries   = 3 // in one call
	pinTimeout = 8 * time.Second
)

// Room is what an operator has set.
type Room struct {
	Number string
	PIN    string // "": none is asked for
}

// String omits the PIN.
func (r Room) String() string { return r.Number }

// position is that of a caller who was let in. It is stored.
type position struct {
	Room string `json:"room"`
}

// Service is the rooms of one server. It is safe for concurrent use. The Line of each of its
// calls must be an ivr.Leg.
type Service struct {
	Log *slog.Logger

	guard guard

	mu       sync.Mutex
	meetings map[string]*meeting // by the room's number
}

// meeting is a room in use.
type meeting struct {
	*mixer
	number string
	seats  int // under the Service's mutex; also of those who still hear a prompt
	over   chan struct{}
}

// Enter asks for the PIN, and keeps the caller in the room until the call ends.
func (s *Service) Enter(c ivr.Call, room Room, caller Caller) {
	if room.PIN != "" && !s.authenticate(c, room, caller) {
		c.Say(prompt.Goodbye)
		return
	}
	m, seats := s.takeSeat(room.Number)
	if seats > MaxMembers {
		s.leaveSeat(m)
		c.Say(prompt.ConferenceFull, prompt.Goodbye)
		return
	}
	defer s.leaveSeat(m)
	c.Checkpoint(dialogue, position{room.Number})
	if seats == 1 {
		c.Say(prompt.ConferenceAlone)
	}
	m.attend(c, true)
}

// Resume puts an inherited call back into its room. It reports false if the call was in none.
func (s *Service) Resume(c ivr.Call) bool {
	var at position
	if !c.Restore(dialogue, &at) {
		return false
	}
	m, _ := s.takeSeat(at.Room)
	defer s.leaveSeat(m)
	m.attend(c, false)
	return true
}

func (s *Service) authenticate(c ivr.Call, room Room, caller Caller) bool {
	for range pinTries {
		pin := c.Digits(pinTimeout, prompt.ConferencePIN)
		if pin == "" {
			continue
		}
		switch err := s.guard.check(room, caller, pin, time.Now()); {
		case err == nil:
			return true
		case errors.Is(err, errLocked):
			s.Log.Warn("a conference room refuses a caller after too many wrong PINs; a new PIN unlocks it", "room", room.Number, "caller", caller.Identity)
			c.Say(prompt.Unavailable)
			return false
		}
		c.Say(prompt.ConferenceWrongPIN)
	}
	return false
}

// takeSeat returns the meeting of a room, which it begins if need be, and the seats now taken.
func (s *Service) takeSeat(number string) (*meeting, int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.meetings == nil {
		s.meetings = map[string]*meeting{}
	}
	m := s.meetings[number]
	if m == nil {
		m = &meeting{mixer: newMixer(), number: number, over: make(chan struct{})}
		s.meetings[number] = m
		go ivr.Pace(m.over, func(late bool) bool {
			m.step(late)
			return true
		})
	}
	m.seats++
	return m, m.seats
}

func (s *Service) leaveSeat(m *meeting) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m.seats--; m.seats == 0 {
		close(m.over)
		delete(s.meetings, m.number)
	}
}

func (m *meeting) attend(c ivr.Call, announce bool) {
	leg, ok := c.Line.(ivr.Leg)
	if !ok || c.Ended() {
		return
	}
	member := m.add(leg)
	if announce {
		m.play(joinChime)
	}
	<-c.Done()
	m.remove(member)
	m.play(leaveChime)
}
