package attendant

import (
	"cmp"
	"context"
	"log/slog"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/ivr/prompt"
	"bellwether/media/mediaserver/kv"
)

const (
	maxSteps     = 30 // actions in one call
	digitTimeout = 3 * time.Second
	readTimeout  = 10 * time.Second
)

// Dialogue is one call to an attendant.
type Dialogue struct {
	Call      ivr.Call
	Attendant *Attendant
	Store     kv.Store
	// Deposit takes a message in the call, and reports false if the user has no mailbox.
	Deposit func(user string) bool
	// Outside, if not nil, reports whether a number leads to a trunk. Callers cannot dial those.
	Outside func(number string) bool
	// Holder, if not nil, returns that of an identity.
	Holder func(uri string) state.Holder
	Log    *slog.Logger
}

const dialogueName = "attendant" // in a call's checkpoint

// position is where a caller is. It is stored.
type position struct {
	Menu     string `json:"menu,omitempty"`   // "": the first one
	Closed   bool   `json:"closed,omitempty"` // when the call began
	Steps    int    `json:"steps,omitempty"`
	Transfer string `json:"transfer,omitempty"` // the target of one in progress
	Dialled  bool   `json:"dialled,omitempty"`  // the caller has entered that target
}

// Run returns when the call is to be ended. Targets without a domain have the attendant's.
func (d Dialogue) Run() {
	c, menus := d.Call, d.Attendant.menus
	_, domain, _ := strings.Cut(d.Attendant.Number, "@")
	m, welcome := menus[mainMenu], []ivr.Clip{prompt.Welcome}
	var at position
	if !c.Restore(dialogueName, &at) {
		at.Closed = !d.Attendant.Open(time.Now())
	}
	if at.Closed {
		if m, welcome = d.Attendant.afterHours(), append(welcome, prompt.Closed); m == nil {
			c.Say(append(welcome, prompt.Goodbye)...)
			return
		}
	}
	if at.Steps > 0 {
		m, welcome = cmp.Or(menus[at.Menu], m), nil // the operator may have changed the menus
	}
	for ; at.Steps < maxSteps && !c.Ended(); at.Steps++ {
		c.Checkpoint(dialogueName, at)
		a := action{verb: transfer, target: at.Transfer}
		if at.Transfer == "" {
			a = d.choose(m, d.prompt(m, welcome))
		}
		user, _ := Resolve(a.target, domain) // checked by Parse, where it is a user
		if a.verb == transfer && !a.dialled && service.IsAnyMailbox(user) && !d.Attendant.internal.Marked(a.target) {
			a.verb = mailbox // a caller from a trunk can dial no feature code
		}
		switch welcome = nil; a.verb {
		case submenu:
			m, at.Menu = menus[a.target], a.target
		case transfer:
			if at.Transfer == "" {
				at.Transfer, at.Dialled = a.target, a.dialled
				c.Checkpoint(dialogueName, at)
				c.Say(prompt.Transferring)
			}
			err := errGone
			if at.Dialled || !d.isGone(a.target, user) {
				err = c.Transfer(ivr.Referral{Target: user, By: d.Attendant.Number, Configured: !at.Dialled})
			}
			if at.Transfer = ""; err == nil {
				return
			}
			d.Log.Info("the attendant's transfer has failed", "attendant", d.Attendant.Number, "target", user, "err", err)
			c.Checkpoint(dialogueName, at)
			c.DiscardKeys()
			c.Say(prompt.TransferFailed)
		case mailbox:
			if d.deposit(a.target, user) {
				return
			}
			d.Log.Warn("the attendant names a user without a mailbox", "attendant", d.Attendant.Number, "target", user)
			c.Say(prompt.NoMailbox)
		}
		// A menu without choices would only repeat the action that has failed.
		if a.verb == hangup || (a.verb == transfer || a.verb == mailbox) && !m.hasChoices() {
			break
		}
	}
	c.Say(prompt.Goodbye)
}

func (m *menu) hasChoices() bool { return len(m.keys)+len(m.extensions) > 0 }

// choose plays a menu until the caller has chosen, or the tries are used up.
func (d Dialogue) choose(m *menu, clips []ivr.Clip) action {
	if !m.hasChoices() {
		d.Call.Play("", clips...)
		return m.onTimeout
	}
	var fallback action
	for range m.tries {
		key := d.Call.Ask(m.timeout, clips...)
		if fallback = m.onTimeout; key == ivr.NoKey {
			continue
		}
		a, valid := d.dial(m, key)
		if d.Call.Ended() {
			return action{verb: hangup}
		}
		if valid {
			return a
		}
		fallback = m.onInvalid
		d.Call.Say(prompt.InvalidKey)
		d.Call.DiscardKeys() // the rest of a wrong extension
	}
	return fallback
}

// dial collects further digits while they may become an extension.
func (d Dialogue) dial(m *menu, first byte) (action, bool) {
	digits := string([]byte{first})
	complete, partial := m.match(digits)
	for partial {
		key := d.Call.Ask(digitTimeout)
		if key == ivr.NoKey || key == ivr.Hangup || key == '#' {
			break
		}
		digits += string([]byte{key})
		complete, partial = m.match(digits)
	}
	if a, isKey := m.keys[first]; isKey && len(digits) == 1 {
		return a, true
	}
	return action{verb: transfer, target: digits, dialled: true}, complete && (d.Outside == nil || !d.Outside(digits))
}

// prompt returns the operator's audio, or else welcome and a list of the choices.
func (d Dialogue) prompt(m *menu, welcome []ivr.Clip) []ivr.Clip {
	if m.prompt != "" {
		ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
		defer cancel()
		audio, err := d.Attendant.Prompts[m.prompt].Read(ctx, d.Store)
		if err == nil {
			return []ivr.Clip{ivr.Audio(audio)}
		}
		d.Log.Warn("the default prompt replaces the attendant's own", "attendant", d.Attendant.Number, "prompt", m.prompt, "err", err)
	}
	clips := welcome
	if len(m.extensions) > 0 {
		clips = append(clips, prompt.DialExtension)
	}
	for _, key := range []byte("1234567890*#") {
		a, exists := m.keys[key]
		if !exists {
			continue
		}
		if clips = append(clips, purposes[a.verb]); a.verb == transfer {
			number, _, _ := strings.Cut(a.target, "@")
			clips = append(clips, prompt.Digits(number)...)
		}
		clips = append(append(clips, prompt.Press), prompt.Digits(string(key))...)
	}
	return clips
}

var purposes = map[string]prompt.Prompt{
	transfer: prompt.ForExtension, submenu: prompt.ForMenu, mailbox: prompt.ForMailbox, repeat: prompt.ForRepeat, hangup: prompt.ForHangup,
}
