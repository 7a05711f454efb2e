package voicemail

import (
	"context"
	"errors"
	"slices"
	"time"

	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/prompt"
)

const (
	keyTimeout = 5 * time.Second
	maxTries   = 3 // of a login, and of a menu without a valid key
)

// Retrieve lets the owner into a mailbox. user is the caller's authenticated identity;
// "" asks for a mailbox number.
func (s *Service) Retrieve(c ivr.Call, user string) {
	b, err := s.login(c, user)
	if b != nil {
		err = (&retrieval{Service: s, Call: c, user: b.User}).mainMenu()
	}
	switch {
	case errors.Is(err, errLocked):
		c.Say(prompt.Locked)
	case err != nil:
		s.Log.Error("voicemail retrieval has failed", "err", err)
		c.Say(prompt.Unavailable)
	}
	c.Say(prompt.Goodbye)
}

// login returns nil if the caller is not let in. A mailbox number that does not exist is
// refused like a wrong PIN.
func (s *Service) login(c ivr.Call, own string) (*Mailbox, error) {
	for range maxTries {
		user := own
		if own == "" {
			number := c.Digits(keyTimeout, prompt.EnterMailbox)
			if number == "" {
				continue
			}
			user = "sip:" + number + "@" + s.Domain
		}
		b, err := s.Open(user)
		if err != nil {
			return nil, err
		}
		if own != "" && b.Enabled && !b.HasPIN() {
			return b, nil
		}
		pin := c.Digits(keyTimeout, prompt.EnterPIN)
		if pin == "" {
			continue
		}
		_, err = once(func(ctx context.Context) (any, error) { return nil, b.authenticate(ctx, pin) })
		if err == nil {
			return b, nil
		}
		if b.Enabled && (errors.Is(err, errWrongPIN) || errors.Is(err, errLocked)) { // another number may be a PIN
			s.Log.Warn("voicemail login refused", "mailbox", user, "err", err)
		}
		if !errors.Is(err, errWrongPIN) {
			return nil, err
		}
		c.Say(prompt.WrongPIN)
	}
	return nil, nil
}

// retrieval is the dialogue after the login.
type retrieval struct {
	*Service
	ivr.Call
	user string
}

// choose returns one of the valid keys, or # if the caller presses none.
func (r *retrieval) choose(valid string, menu ...ivr.Clip) byte {
	for range maxTries {
		switch key := r.Ask(keyTimeout, menu...); {
		case key == ivr.Hangup || key == '#':
			return '#'
		case slices.Contains([]byte(valid), key):
			return key
		case key != ivr.NoKey:
			r.Say(prompt.InvalidKey)
		}
	}
	return '#'
}

func (r *retrieval) mainMenu() error {
	for more := true; more; {
		b, err := r.Open(r.user)
		if err != nil || !b.Enabled {
			return err
		}
		switch r.choose("10*", append(summary(b), prompt.MainMenu)...) {
		case '1':
			more, err = r.listen(b)
		case '0':
			more, err = r.options(b)
		case '#':
			more = false
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func summary(b *Mailbox) []ivr.Clip {
	if len(b.Messages) == 0 {
		return []ivr.Clip{prompt.NoMessages}
	}
	count := func(n int, one, many prompt.Prompt) []ivr.Clip {
		switch n {
		case 0:
			return nil
		case 1:
			many = one
		}
		return slices.Concat([]ivr.Clip{prompt.YouHave}, prompt.Number(n), []ivr.Clip{many})
	}
	unheard, heard := b.Count()
	return slices.Concat(count(unheard, prompt.NewMessage, prompt.NewMessages),
		count(heard, prompt.OldMessage, prompt.OldMessages), []ivr.Clip{prompt.PressToListen})
}

// listen plays the new messages and then the old ones. It reports whether the main menu follows.
func (r *retrieval) listen(b *Mailbox) (bool, error) {
	var unheard, heard []Message
	for _, m := range b.Messages {
		if m.Heard {
			heard = append(heard, m)
		} else {
			unheard = append(unheard, m)
		}
	}
	messages := append(unheard, heard...)
	for i := 0; i < len(messages); {
		key := r.play(b, &messages[i], i+1)
		if key == ivr.NoKey {
			key = r.choose(messageKeys, prompt.MessageMenu)
		}
		switch key {
		case '4':
			i = max(0, i-1)
		case '6':
			i++
		case '7':
			if err := retry(func(ctx context.Context) error { return b.Delete(ctx, messages[i]) }); err != nil {
				return false, err
			}
			messages = slices.Delete(messages, i, i+1)
			r.Say(prompt.Deleted)
		case '*':
			return true, nil
		case '#', ivr.Hangup:
			return false, nil
		}
	}
	r.Say(prompt.NoMore)
	return true, nil
}

const messageKeys = "4567*#"

// play plays a message, which counts as heard once its audio begins.
func (r *retrieval) play(b *Mailbox, m *Message, position int) byte {
	// 1 skips the envelope, as in Asterisk.
	if key := r.Play(messageKeys+"1", envelope(*m, position)...); key != ivr.NoKey && key != '1' {
		return key
	}
	audio, err := r.read(m.Audio)
	if err != nil {
		r.Log.Error("voicemail not played", "mailbox", b.User, "id", m.ID, "err", err)
		r.Say(prompt.Unreadable)
		return ivr.NoKey
	}
	if !m.Heard {
		if _, err := once(func(ctx context.Context) (any, error) { return nil, b.markHeard(ctx, *m) }); err != nil {
			r.Log.Warn("voicemail not marked as heard", "mailbox", b.User, "id", m.ID, "err", err)
		}
		m.Heard = true
	}
	return r.Play(messageKeys, audio)
}

// envelope gives the age of a message, which needs no time zone.
func envelope(m Message, position int) []ivr.Clip {
	clips := append([]ivr.Clip{prompt.Message}, prompt.Number(position)...)
	if number := prompt.Digits(m.Number); number != nil {
		clips = append(append(clips, prompt.From), number...)
	}
	const day = 24 * time.Hour
	for _, u := range []struct {
		unit time.Duration
		name prompt.Prompt
	}{{day, prompt.DaysAgo}, {time.Hour, prompt.HoursAgo}, {time.Minute, prompt.MinutesAgo}} {
		if n := int(time.Since(m.Received).Round(u.unit) / u.unit); n >= 2 {
			return append(append(append(clips, pause), prompt.Number(n)...), u.name)
		}
	}
	return append(clips, pause)
}

var pause = ivr.Audio(slices.Repeat([]byte{0xff}, 2400))

// options changes the greeting or the PIN. It reports whether the main menu follows.
func (r *retrieval) options(b *Mailbox) (bool, error) {
	var change Change
	switch r.choose("125*", prompt.OptionsMenu) {
	case '1':
		change.Greeting = r.recordGreeting()
	case '2':
		change.StockGreeting = true
	case '5':
		if pin := r.Digits(keyTimeout, prompt.NewPIN); validPIN(pin) && pin == r.Digits(keyTimeout, prompt.RepeatPIN) {
			change.PIN = pin
		}
	case '*':
		return true, nil
	default:
		return false, nil
	}
	if change.Greeting == nil && !change.StockGreeting && change.PIN == "" {
		r.Say(prompt.NotChanged)
		return true, nil
	}
	if _, err := once(func(ctx context.Context) (any, error) { return nil, b.Apply(ctx, change) }); err != nil {
		return false, err
	}
	r.Say(prompt.Changed)
	return true, nil
}

// recordGreeting returns nil unless the owner accepts a recording.
func (r *retrieval) recordGreeting() []byte {
	var audio ivr.Audio
	for key := byte('3'); ; {
		menu := []ivr.Clip{prompt.ReviewGreeting}
		switch key {
		case '1':
			return audio
		case '2':
			menu = []ivr.Clip{audio, prompt.ReviewGreeting}
		case '3':
			r.Play("#", prompt.RecordGreeting)
			r.Say(prompt.Beep)
			if audio = r.Record(MaxGreeting, nil); audio == nil {
				return nil
			}
		default:
			return nil
		}
		key = r.choose("123*", menu...)
	}
}
