package eventrouter

import "time"

// Class is the kind of service an event belongs to. Lower values matter more.
type Class uint8

// The classes, in the order in which they are kept under overload.
const (
	Heartbeat  Class = iota // between partners; never shed
	Dialog                  // responses, ACK, BYE, CANCEL, in-dialog requests with a valid token; never shed
	Emergency               // initial emergency requests
	ReRegister              // a request that was let in before, here or by another worker
	Invite                  // initial INVITE
	Register                // REGISTER, and a phone's first SUBSCRIBE; fronts bound these, so none is shed for delay
	Message                 // MESSAGE
	Subscribe               // other SUBSCRIBEs, PUBLISH
	NumClasses = iota
)

var (
	names = [NumClasses]string{
		"heartbeat", "dialog", "emergency", "re-register", "invite", "register", "message", "subscribe",
	}
	// quanta are the events a class may run in its turn.
	quanta = [NumClasses]int{32, 16, 8, 6, 4, 3, 2, 1}
	// shares are the percentages of Cap × Queue up to which a class that may
	// be shed is taken.
	shares = [NumClasses]int{Emergency: 100, ReRegister: 95, Invite: 90, Register: 80, Message: 70, Subscribe: 60}
	// patience is the queue delay from which on a class is refused, once there is
	// overload. A peer repeats a request after 500 ms (RFC 3261 §17.1.1.1), so more
	// would only add to the load; 0: as long as there is room.
	patience = [NumClasses]time.Duration{
		ReRegister: 800 * time.Millisecond, Invite: 400 * time.Millisecond,
		Message: 100 * time.Millisecond, Subscribe: overloadAt,
	}
)

// Overload is a queue delay of more than overloadAt for overloadFor.
const (
	overloadAt  = 50 * time.Millisecond
	overloadFor = 100 * time.Millisecond
)

// StrictFor is for how long overload is remembered.
//
// A burst is waited out, but a queue that stands serves nobody: each message of a call
// would wait in it. So what is new is refused, too, when there has been overload for twice
// its patience. And once a class was refused, it and those below it have only a part of
// their patience, until the delay has been less than that for StrictFor.
const StrictFor = 500 * time.Millisecond

// strictly is that part: 16 to 35 ms.
func (c Class) strictly() time.Duration { return 15*time.Millisecond + patience[c]/40 }

// Classes is a set of them.
type Classes uint8

// With returns the set with one more.
func (s Classes) With(c Class) Classes { return s | 1<<c }

// Has reports whether one is in the set.
func (s Classes) Has(c Class) bool { return s&(1<<c) != 0 }

func (c Class) String() string {
	if c < NumClasses {
		return names[c]
	}
	return "unknown"
}

func (c Class) neverShed() bool { return c <= Dialog }

// valid makes a class that does not exist the least important one.
func (c Class) valid() Class { return min(c, NumClasses-1) }
