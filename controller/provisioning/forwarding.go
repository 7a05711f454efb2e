package provisioning

import (
	"cmp"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// services returns the forwardings, the pickup group and the switches of a row.
func (p *person) services() *api.ServicesChange {
	always, also := p.followMe()
	c := api.ServicesChange{
		Forward:            cmp.Or(p.forwarding(detailForward, detailForwardOn), always),
		ForwardBusy:        p.forwarding(detailForwardBusy, detailForwardBusyOn),
		ForwardNoAnswer:    p.forwarding(detailForwardNoAnswer, detailForwardNoAnswerOn),
		ForwardUnreachable: p.forwarding(detailForwardUnreachable, detailForwardUnreachableOn),
		AlsoRing:           cmp.Or(p.target(detailAlsoRing, p.value(detailAlsoRing)), also),
		PickupGroup:        p.pickupGroup(),
		RingSeconds:        p.ringSeconds(),
		DoNotDisturb:       p.toggle(detailDND),
		NoCallWaiting:      p.noCallWaiting(),
		Withhold:           p.withhold(),
	}
	if reflect.ValueOf(&c).Elem().IsZero() {
		return nil
	}
	return &c
}

// ringSeconds reads a time such as 20 or 20s. 0 is the default.
func (p *person) ringSeconds() *int {
	text := strings.TrimSuffix(p.value(detailRing), "s")
	seconds, err := strconv.Atoi(text)
	switch {
	case text == "", err == nil && seconds == 0:
	case err != nil, seconds < 0, seconds > state.MaxRingSeconds:
		p.omit(detailRing, "a phone rings for 1 to %d seconds", state.MaxRingSeconds)
	default:
		return &seconds
	}
	return nil
}

// noCallWaiting also reads FreePBX's column, which is empty for a user who has switched it off.
func (p *person) noCallWaiting() *bool {
	if on := p.toggle(detailCallWaiting); on != nil {
		return new(!*on)
	}
	if p.isUsed(detailCallWaiting) && !p.has(detailCallWaiting) && vendorUses[sheet.Fold(p.heading(detailCallWaiting))] != nil {
		return new(true)
	}
	return nil
}

func (p *person) withhold() *bool {
	if p.hidesNumber() || p.forbids(detailWithhold) {
		return new(true)
	}
	return p.toggle(detailWithhold)
}

// isOff reports whether the file has a switch, and the row does not set it.
func (p *person) isOff(d detail) bool { return p.columns.find(d) >= 0 && p.answer(d) != enabled }

const switchedOff = "the forwarding is switched off"

// forwarding reads a target that FusionPBX keeps even while it is switched off.
func (p *person) forwarding(d, on detail) *string {
	text := p.value(d)
	if text != "" && p.isOff(on) {
		p.omit(d, switchedOff)
		return nil
	}
	return p.target(d, text)
}

// FreePBX writes a destination as Asterisk's context, extension and priority.
var (
	destination        = regexp.MustCompile(`^[\w-]+,[^,]*,\w+$`)
	numberDestination  = regexp.MustCompile(`^(?:from-did-direct|from-internal|ext-local|ext-group|ext-findmefollow|ext-meetme),(?:FM)?(\d+),1$`)
	mailboxDestination = regexp.MustCompile(`^ext-local,vm[ubsi](\d+),1$`)
)

// target checks the form of a target; the node knows whether it exists.
func (p *person) target(d detail, text string) *string {
	if m := numberDestination.FindStringSubmatch(text); m != nil {
		return &m[1]
	}
	if m := mailboxDestination.FindStringSubmatch(text); m != nil {
		return new(state.MailboxPrefix + m[1])
	}
	user, _, _ := strings.Cut(strings.TrimPrefix(text, "sip:"), "@")
	switch {
	case text == "":
	case destination.MatchString(text):
		p.omit(d, "of FreePBX's destinations, only extensions, mailboxes, ring groups and conferences are read; see 'bellwether user services --help'")
	case decimal.MatchString(text):
		p.omit(d, "the number has a decimal point; %s", formatAsText)
	case !dialplan.IsTypedNumber(text) && state.Target(user).Validate() != nil:
		p.omit(d, "it is not a target such as 22, +4930123456 or mailbox")
	default:
		return &text
	}
	return nil
}

// followMe reads FreePBX's list, such as 21-01701234567#. Its one other number rings beside
// the user's phones if those ring at all, and else gets every call.
func (p *person) followMe() (always, also *string) {
	var others []string
	preRing := p.value(detailFollowMePreRing)
	ownRings := preRing != "" && preRing != "0"
	for number := range strings.FieldsFuncSeq(p.value(detailFollowMe), func(c rune) bool { return strings.ContainsRune("-#\r\n", c) }) {
		if number == api.ShortName(p.impi) {
			ownRings = true
		} else {
			others = append(others, number)
		}
	}
	switch {
	case len(others) == 0:
	case p.isOff(detailFollowMeOn):
		p.omit(detailFollowMe, switchedOff)
	case p.has(detailFollowMeCalendar):
		p.omit(detailFollowMe, "it applies only at the times of a calendar; see 'bellwether hours set --help'")
	case len(others) > 1:
		p.omit(detailFollowMe, "it has %d other numbers, and a forwarding has one; forward to a ring group of them", len(others))
	case ownRings:
		also = p.target(detailFollowMe, others[0])
	default:
		always = p.target(detailFollowMe, others[0])
	}
	return always, also
}

// pickupGroup returns the first of a list, with hyphens for its spaces.
func (p *person) pickupGroup() *string {
	first, others, _ := strings.Cut(p.value(detailPickupGroup), ",")
	group := strings.Join(strings.Fields(first), "-")
	if group == "" {
		return nil
	}
	if p.columns.find(detailCallGroup) >= 0 && !slices.Contains(strings.Split(p.text(detailCallGroup), ","), first) {
		p.omit(detailPickupGroup, "the user's own calls are not in that group, and here all its members pick up each other's")
		return nil
	}
	if others != "" {
		p.warnings.Add("pickup_groups", p.line, "%s has several pickup groups, and only the first is stored", p.impi)
	}
	if (state.MMTel{IMPI: p.impi, PickupGroup: group}).Validate() != nil {
		p.omit(detailPickupGroup, "the name of a pickup group has up to 32 letters, digits or hyphens")
		return nil
	}
	return &group
}
