package conference

import (
	"crypto/subtle"
	"errors"
	"maps"
	"sync"
	"time"
)

// The wrong PINs that a room takes within guessWindow of the first. An outside caller can
// state any number, so all of them also have a limit together, which binds no subscriber.
const (
	maxGuesses        = 6
	maxOutsideGuesses = 30
	guessWindow       = 15 * time.Minute
)

var (
	errWrongPIN = errors.New("wrong PIN")
	errLocked   = errors.New("too many wrong PINs")
)

// Caller is who asks to enter a room.
type Caller struct {
	Identity   string
	Subscriber bool // the identity is authenticated
}

// account is whose guesses are counted. It includes the PIN, so a new one unlocks the room.
type account struct {
	room       Room
	caller     Caller
	allOutside bool
}

type guesses struct {
	count int
	since time.Time
}

// guard bounds the guessing of PINs across calls. It is safe for concurrent use.
type guard struct {
	mu    sync.Mutex
	wrong map[account]guesses
}

// check does not look at the PIN of a caller who is locked out, and keeps nothing of that attempt.
func (g *guard) check(room Room, caller Caller, pin string, now time.Time) error {
	limits := map[account]int{{room: room, caller: caller}: maxGuesses}
	if !caller.Subscriber {
		limits[account{room: room, allOutside: true}] = maxOutsideGuesses
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.wrong, func(_ account, w guesses) bool { return now.Sub(w.since) >= guessWindow })
	for a, limit := range limits {
		if g.wrong[a].count >= limit {
			return errLocked
		}
	}
	if subtle.ConstantTimeCompare([]byte(pin), []byte(room.PIN)) == 1 {
		return nil
	}
	if g.wrong == nil {
		g.wrong = map[account]guesses{}
	}
	for a := range limits {
		w := g.wrong[a]
		if w.count++; w.count == 1 {
			w.since = now
		}
		g.wrong[a] = w
	}
	return errWrongPIN
}
