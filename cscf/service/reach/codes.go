package reach

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

// codeSize is that of a feature code, without the number that follows it.
const codeSize = 3

// withholdCode, before a number, withholds the caller's for one call.
const withholdCode = "*67"

// setting is a feature code that is being applied.
type setting struct {
	Call
	number    string // after the code
	user      state.MMTel
	extension state.Extension // changed in place of the user, if it has a Number
}

// code changes a setting, and reports whether its number is right.
type code struct {
	says  service.Announcement
	apply func(s *setting) bool
}

// codeOf has the codes of FreePBX, where that has the service.
func codeOf(dialled string) (code, bool) {
	if len(dialled) < codeSize || dialled[0] != '*' {
		return code{}, false
	}
	c, ok := map[string]code{
		"*72": {service.ForwardingOn, func(s *setting) bool { return s.forward(&s.user.ForwardAlways) }},
		"*73": {service.ForwardingOff, func(s *setting) bool { return set(s, &s.user.ForwardAlways, "") }},
		"*90": {service.ForwardingOn, func(s *setting) bool { return s.forward(&s.user.ForwardBusy) }},
		"*91": {service.ForwardingOff, func(s *setting) bool { return set(s, &s.user.ForwardBusy, "") }},
		"*52": {service.ForwardingOn, func(s *setting) bool { return s.forward(&s.user.ForwardNoAnswer) }},
		"*53": {service.ForwardingOff, func(s *setting) bool { return set(s, &s.user.ForwardNoAnswer, "") }},
		"*62": {service.ForwardingOn, func(s *setting) bool { return s.forward(&s.user.ForwardUnreachable) }},
		"*63": {service.ForwardingOff, func(s *setting) bool { return set(s, &s.user.ForwardUnreachable, "") }},
		"*21": {service.Activated, func(s *setting) bool { return s.forward(&s.user.AlsoRing) }},
		"*22": {service.Deactivated, func(s *setting) bool { return set(s, &s.user.AlsoRing, "") }},
		"*78": {service.DoNotDisturbOn, func(s *setting) bool { return set(s, &s.user.DoNotDisturb, true) }},
		"*79": {service.DoNotDisturbOff, func(s *setting) bool { return set(s, &s.user.DoNotDisturb, false) }},
		"*70": {service.Activated, func(s *setting) bool { return set(s, &s.user.NoCallWaiting, false) }},
		"*71": {service.Deactivated, func(s *setting) bool { return set(s, &s.user.NoCallWaiting, true) }},
		"*36": {service.Activated, func(s *setting) bool { return set(s, &s.user.Withhold, true) }},
		"*37": {service.Deactivated, func(s *setting) bool { return set(s, &s.user.Withhold, false) }},
		"*77": {service.Activated, func(s *setting) bool { return set(s, &s.user.BlockAnonymous, true) }},
		"*87": {service.Deactivated, func(s *setting) bool { return set(s, &s.user.BlockAnonymous, false) }},
		"*30": {service.Activated, func(s *setting) bool { return s.block(true) }},
		"*31": {service.Deactivated, func(s *setting) bool { return s.block(false) }},
		"*28": {service.Activated, func(s *setting) bool { return s.night(true) }},
		"*29": {service.Deactivated, func(s *setting) bool { return s.night(false) }},
	}[dialled[:codeSize]]
	return c, ok
}

// IsCode reports whether a number begins with one of this package's feature codes.
func IsCode(dialled string) bool {
	_, ok := codeOf(dialled)
	return ok || strings.HasPrefix(dialled, withholdCode)
}

// DialledCode returns the feature code of an initial INVITE, with its number; "" if it has none.
func DialledCode(st *state.State, domain string, m *sipmsg.Message) string {
	if dialled := Unrouted(st, domain, m); IsCode(dialled) {
		return dialled
	}
	return ""
}

// Unrouted returns the number of an INVITE if that begins with a star, and no subscriber or route has it.
func Unrouted(st *state.State, domain string, m *sipmsg.Message) string {
	if m.Method() != "INVITE" || !strings.ContainsAny(m.RequestURI(), "*%") {
		return ""
	}
	u, _ := sipmsg.ParseURI(m.RequestURI())
	return unrouted(st, domain, dialplan.Dialled(u))
}

func unrouted(st *state.State, domain, dialled string) string {
	if !strings.HasPrefix(dialled, "*") || dialplan.Identity(st, domain, dialled) != "" || st.MatchRoutes(nil, false, dialled) != nil {
		return ""
	}
	return dialled
}

// NumberAfter returns what follows a DialledCode.
func NumberAfter(dialled string) string { return dialled[codeSize:] }

// WithholdOnce reports whether a DialledCode only withholds the caller's number, and then makes the
// INVITE an anonymous one for the number after it (RFC 3325 §7).
func WithholdOnce(m *sipmsg.Message, dialled string) bool {
	number, ok := strings.CutPrefix(dialled, withholdCode)
	if u, _ := sipmsg.ParseURI(m.RequestURI()); ok && number != "" && strings.Trim(number, "+0123456789") == "" {
		u.User = number
		m.SetRequestURI(u.String())
		m.Set(sipmsg.Privacy, "id")
	}
	return ok
}

// Withhold applies the setting of a user who calls an outside party.
func Withhold(st *state.State, caller string, m *sipmsg.Message) {
	if u, _ := st.MMTelOf(caller); u.Withhold {
		m.Set(sipmsg.Privacy, "id")
	}
}

// Outcome is what a feature code does.
type Outcome struct {
	Command *state.Command // to store before the caller is told; nil: the code is refused
	Says    service.Announcement
	Digits  string
	Status  int // refuses the call in place of an announcement, unless it is 0
}

// ApplyCode decides the DialledCode of an INVITE of c.Caller. One that another party has made the phone
// dial is refused.
func (c Call) ApplyCode(m *sipmsg.Message, dialled string) Outcome {
	code, known := codeOf(dialled)
	impi, subscribed := c.State.PrivateIdentity(c.Caller)
	if referred := len(slices.Collect(m.Named("Referred-By"))) > 0; !known || !subscribed || referred || len(c.Diverters) > 0 {
		return Outcome{Says: service.Unavailable}
	}
	user, _ := c.State.MMTel(impi)
	s := setting{Call: c, number: NumberAfter(dialled), user: user}
	if strings.Trim(s.number, "+0123456789") != "" || !code.apply(&s) || s.user.Validate() != nil {
		return Outcome{Says: service.InvalidNumber}
	}
	s.user.Internal = c.Internal(s.user.Internal, s.user.Targets()...)
	cmd := s.user.PutOver(user)
	if extension, ok := c.State.Extension(s.extension.Number); ok {
		if !c.maySwitch(impi, extension) {
			return Outcome{Status: 403}
		}
		cmd = s.extension.PutOver(extension)
	}
	return Outcome{Command: &cmd, Says: code.says, Digits: s.number}
}

func set[T any](s *setting, field *T, value T) bool {
	*field = value
	return s.number == ""
}

// forward leads to the user's mailbox if the code has no number.
func (s *setting) forward(field *state.Target) bool {
	*field = state.Target(cmp.Or(s.number, state.MailboxPrefix+dialplan.UserOf(s.Caller)))
	t := s.Resolve(s.Caller, *field)
	if t.Kind == Outside && dialplan.IsPublic(t.Decision.Number) {
		*field = state.Target(t.Decision.Number)
	}
	s.NameAgain(&s.user, field)
	return s.Usable(s.Named(s.Caller, *field)) && !s.isCaller(t)
}

// canonical returns the number as a caller shows it, or as a trunk calls it.
func (s *setting) canonical() string {
	return cmp.Or(s.Resolve(s.Caller, state.Target(s.number)).Decision.Number, s.number)
}

func (s *setting) block(on bool) bool {
	caller := s.canonical()
	if s.user.Blocked = slices.DeleteFunc(slices.Clone(s.user.Blocked), func(other string) bool { return other == caller }); on {
		s.user.Blocked = append(s.user.Blocked, caller)
	}
	return s.number != ""
}

func (s *setting) night(on bool) bool {
	if s.extension, _ = s.State.Extension(s.canonical()); s.extension.Hours == nil {
		return false
	}
	s.extension.Hours = new(*s.extension.Hours)
	s.extension.Hours.Night = on
	return true
}
