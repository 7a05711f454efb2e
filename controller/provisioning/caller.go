package provisioning

import (
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// caller returns what a row may call and from where, and which numbers it shows.
func (p *person) caller() *api.CallerChange {
	c := api.CallerChange{
		Class:             p.class(),
		EmergencyCallerID: p.emergencyCallerID(),
		Networks:          p.networks(),
		MaxCalls:          p.limit(detailMaxCalls),
		MaxMinutes:        p.limit(detailMaxMinutes),
	}
	if !p.hidesNumber() {
		c.CallerID = p.publicNumber(detailCallerID, numberIn(p.value(detailCallerID)))
	}
	if p.hasFallenBack(classInternal) || p.hasFallenBack(unreadableLimit) {
		c.Class = state.ClassInternal
	}
	if c == (api.CallerChange{}) {
		return nil
	}
	return &c
}

// isInternal reports whether a column that can be read forbids outside calls.
func (p *person) isInternal() bool {
	return p.forbids(detailNoOutsideCalls) || p.hasFallenBack(classInternal)
}

func (p *person) class() string {
	if p.forbids(detailNoOutsideCalls) {
		return state.ClassInternal
	}
	if !p.has(detailClass) {
		return p.tollClass()
	}
	class := strings.ToLower(p.text(detailClass))
	if !slices.Contains(state.Classes, class) {
		p.fallBack(p.heading(detailClass), "has a value that is no class (write "+strings.Join(state.Classes, ", ")+")", unreadableClass)
		return state.ClassInternal
	}
	return class
}

// tollClass reads the labels that FusionPBX's routes ask for. Where some users have them, one
// without any may use none of those routes.
func (p *person) tollClass() string {
	if !p.isUsed(detailTollAllow) {
		return ""
	}
	labels := strings.FieldsFunc(strings.ToLower(p.text(detailTollAllow)), func(c rune) bool { return strings.ContainsRune(",:; ", c) })
	national := slices.Contains(labels, "domestic") || slices.Contains(labels, "national")
	switch {
	case national && slices.Contains(labels, "international"):
		return state.ClassInternational
	case national:
		return state.ClassNational
	}
	p.fallBack(p.heading(detailTollAllow), "does not allow domestic calls", classInternal)
	return ""
}

// limit reads a limit of outside calls. 0 is none, as in the other systems.
func (p *person) limit(d detail) string {
	text := strings.ToLower(p.text(d))
	n, err := strconv.Atoi(text)
	switch {
	case text == api.Unlimited, err == nil && n > 0:
		return text
	case text == "", err == nil && n == 0:
	case !p.has(detailClass):
		p.fallBack(p.heading(d), "has a limit that is no number", unreadableLimit)
	default:
		p.refuse(p.heading(d), "has a limit that is no number")
	}
	return ""
}

// numberIn returns the number of Asterisk's "name" <number>, and any other text as it is.
func numberIn(text string) string {
	if i := strings.LastIndexByte(text, '<'); i >= 0 {
		return strings.TrimSuffix(text[i+1:], ">")
	}
	return text
}

// hiddenWords stand in place of a caller id that is withheld.
var hiddenWords = strings.Fields("hidden anonymous private restricted withheld unknown")

func (p *person) hidesNumber() bool {
	text := strings.ToLower(p.text(detailCallerID))
	return slices.Contains(hiddenWords, strings.TrimSpace(numberIn(text)))
}

// emergencyCallerID refuses a row whose number cannot be read: its calls would show another address.
func (p *person) emergencyCallerID() string {
	text := strings.TrimSpace(numberIn(p.text(detailEmergencyCallerID)))
	if fault := p.numberFault(text); fault != "" {
		p.refuse(p.heading(detailEmergencyCallerID), "is for emergency calls, and "+fault)
		return ""
	}
	if p.isOwnExtension(text) {
		return ""
	}
	return text
}
