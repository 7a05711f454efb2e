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
func (s *Service) Retrieve(c ivr.Call, user string) { s.retrieve(c, inside, user, "") }

// RetrieveAny asks for a mailbox number, and treats a member of that mailbox like its owner.
// caller is an authenticated identity, or "".
func (s *Service) RetrieveAny(c ivr.Call, caller string) { s.retrieve(c, inside, "", caller) }

// RetrieveFromOutside asks for a mailbox number and its PIN, which must not be trivial.
func (s *Service) RetrieveFromOutside(c ivr.Call) { s.retrieve(c, outside, "", "") }

func (s *Service) retrieve(c ivr.Call, from origin, own, caller string) {
	b, err := s.login(c, from, own, caller)
	if b != nil {
		err = (&retrieval{Service: s, Call: c, at: retrievalPosition{User: b.User, Mailbox: b.ID}}).run()
	}
	s.takeLeave(c, err)
}

func (s *Service) takeLeave(c ivr.Call, err error) {
	switch {
	case c.Context().Err() != nil:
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
func (s *Service) login(c ivr.Call, from origin, own, caller string) (*Mailbox, error) {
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
		if (own != "" || slices.Contains(b.CurrentMembers(s.holder), caller)) && b.Enabled && !b.HasPIN() {
			return b, nil
		}
		pin := c.Digits(keyTimeout, prompt.EnterPIN)
		if pin == "" {
			continue
		}
		_, err = once(func(ctx context.Context) (any, error) { return nil, b.authenticate(ctx, from, pin) })
		if err == nil {
			return b, nil
		}
		if b.Enabled && (errors.Is(err, errWrongPIN) || errors.Is(err, errLocked)) { // another number may be a PIN
			s.Log.Warn("voicemail login refused", "mailbox", user, "outside", from == outside, "err", err)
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
	at retrievalPosition
}

// retrievalPosition is where an owner who has logged in is. It is stored.
type retrievalPosition struct {
	User     string   `json:"user"`
	Mailbox  string   `json:"mailbox"` // its ID
	Menu     menu     `json:"menu,omitempty"`
	Messages []string `json:"messages,omitempty"` // ids, in the order of playback
	Current  int      `json:"current,omitempty"`  // index in Messages
}

// menu is a step of a retrieval, which a successor begins again.
type menu string

const (
	mainMenu      menu = ""
	messagesMenu  menu = "messages"
	optionsMenu   menu = "options"
	pinMenu       menu = "pin"
	greetingMenu  menu = "greeting"
	recordingMenu menu = "recording"
	reviewMenu    menu = "review"
	exit          menu = "exit"
)

// run goes from menu to menu.
func (r *retrieval) run() error {
	for r.at.Menu != exit && !r.Ended() {
		r.Checkpoint(retrievalDialogue, r.at)
		b, err := r.Open(r.at.User)
		if err != nil || !b.Enabled || b.ID != r.at.Mailbox {
			return err
		}
		if r.at.Menu, err = r.step(b); err != nil {
			return err
		}
	}
	return nil
}

// step runs the current menu, and returns the next.
func (r *retrieval) step(b *Mailbox) (menu, error) {
	switch r.at.Menu {
	case messagesMenu:
		return r.listen(b)
	case optionsMenu:
		return r.options(b)
	case pinMenu:
		if pin := r.Digits(keyTimeout, prompt.NewPIN); validPIN(pin) && pin == r.Digits(keyTimeout, prompt.RepeatPIN) {
			return r.apply(b, Change{PIN: pin})
		}
		r.Say(prompt.NotChanged)
		return mainMenu, nil
	case greetingMenu:
		r.Erase()
		r.Play("#", prompt.RecordGreeting)
		r.Say(prompt.Beep)
		return recordingMenu, nil
	case recordingMenu:
		return r.review(b, r.Record(MaxGreeting))
	case reviewMenu:
		return r.review(b, r.Call.Recorded(MaxGreeting))
	}
	return r.mainMenu(b), nil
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

func (r *retrieval) mainMenu(b *Mailbox) menu {
	key := r.choose("10*", append(summary(b), prompt.MainMenu)...)
	if key == '*' && r.Voice != nil { // the recording offers help
		key = r.choose("10*", prompt.PressToListen, ivr.Audio(prompt.MainMenu.Audio()))
	}
	switch key {
	case '1':
		r.at.Messages, r.at.Current = newFirst(b.Messages), 0
		return messagesMenu
	case '0':
		return optionsMenu
	case '*':
		return mainMenu
	}
	return exit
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

// newFirst returns the ids of the new messages and then those of the old ones.
func newFirst(messages []Message) []string {
	var unheard, heard []string
	for _, m := range messages {
		if m.Heard {
			heard = append(heard, m.ID)
		} else {
			unheard = append(unheard, m.ID)
		}
	}
	return append(unheard, heard...)
}

// listen plays the current message.
func (r *retrieval) listen(b *Mailbox) (menu, error) {
	at := &r.at
	if at.Current < 0 || at.Current >= len(at.Messages) {
		r.Say(prompt.NoMore)
		return mainMenu, nil
	}
	i := slices.IndexFunc(b.Messages, func(m Message) bool { return m.ID == at.Messages[at.Current] })
	if i < 0 { // deleted
		at.Messages = slices.Delete(at.Messages, at.Current, at.Current+1)
		return messagesMenu, nil
	}
	key := r.play(b, &b.Messages[i], at.Current+1)
	if key == ivr.NoKey {
		key = r.choose(messageKeys, prompt.MessageMenu)
	}
	switch key {
	case '4':
		at.Current = max(0, at.Current-1)
	case '6':
		at.Current++
	case '7':
		if err := retry(r.Call, func(ctx context.Context) error { return b.Delete(ctx, b.Messages[i]) }); err != nil {
			return exit, err
		}
		r.Say(prompt.Deleted)
	case '*':
		return mainMenu, nil
	case '#', ivr.Hangup:
		return exit, nil
	}
	return messagesMenu, nil
}

const messageKeys = "4567*#"

// play plays a message, which counts as heard once its audio begins.
func (r *retrieval) play(b *Mailbox, m *Message, position int) byte {
	// 1 skips the envelope, as in Asterisk.
	if key := r.Play(messageKeys+"1", r.envelope(*m, position)...); key != ivr.NoKey && key != '1' {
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

// envelope gives the age of a message, which needs no time zone. No recorded voice can say it.
func (r *retrieval) envelope(m Message, position int) []ivr.Clip {
	clips := append([]ivr.Clip{prompt.Message}, prompt.Number(position)...)
	if number := prompt.Digits(m.Number); number != nil {
		clips = append(append(clips, prompt.From), number...)
	}
	for _, u := range []struct {
		unit time.Duration
		name prompt.Prompt
	}{{day, prompt.DaysAgo}, {time.Hour, prompt.HoursAgo}, {time.Minute, prompt.MinutesAgo}} {
		if n := int(time.Since(m.Received).Round(u.unit) / u.unit); n >= 2 && r.Voice == nil {
			return append(append(append(clips, pause), prompt.Number(n)...), u.name)
		}
	}
	return append(clips, pause)
}

var pause = ivr.Audio(slices.Repeat([]byte{0xff}, 2400))

func (r *retrieval) options(b *Mailbox) (menu, error) {
	switch r.choose("125*", prompt.OptionsMenu) {
	case '1':
		return greetingMenu, nil
	case '2':
		return r.apply(b, Change{StockGreeting: true})
	case '5':
		return pinMenu, nil
	case '*':
		return mainMenu, nil
	}
	return exit, nil
}

func (r *retrieval) apply(b *Mailbox, change Change) (menu, error) {
	if _, err := once(func(ctx context.Context) (any, error) { return nil, b.Apply(ctx, change) }); err != nil {
		return exit, err
	}
	r.Say(prompt.Changed)
	return mainMenu, nil
}

// review lets the owner accept a recording as the greeting.
func (r *retrieval) review(b *Mailbox, audio ivr.Audio) (menu, error) {
	r.at.Menu = reviewMenu
	r.Checkpoint(retrievalDialogue, r.at)
	for clips := []ivr.Clip{prompt.ReviewGreeting}; audio != nil; {
		switch r.choose("123*", clips...) {
		case '1':
			return r.apply(b, Change{Greeting: audio})
		case '2':
			clips = []ivr.Clip{audio, prompt.ReviewGreeting}
		case '3':
			return greetingMenu, nil
		default:
			audio = nil
		}
	}
	r.Say(prompt.NotChanged)
	return mainMenu, nil
}
