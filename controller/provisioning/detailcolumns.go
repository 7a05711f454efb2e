package provisioning

import (
	"slices"

	"bellwether/controller/provisioning/sheet"
)

// detail is a meaning that a column can have beside those of a subscriber's identities and
// secrets. Unlike a column, it never refuses a file: a value that does not fit is a warning,
// and a restriction that does not fit gives its row a safeSide.
type detail int

const (
	detailName detail = iota
	detailFirstName
	detailLastName
	detailMailbox
	detailPIN
	detailEmail
	detailEmailOption
	detailCallerID
	detailClass
	detailNumber
	detailPickupGroup
	detailForward
	detailForwardBusy
	detailForwardNoAnswer
	detailForwardUnreachable
	detailAlsoRing
	detailForwardOn
	detailForwardBusyOn
	detailForwardNoAnswerOn
	detailForwardUnreachableOn
	detailFollowMe
	detailFollowMeOn
	detailFollowMePreRing
	detailTech
	detailFollowMeCalendar
	detailMailboxOptions
	detailEmailOnly
	detailEmergencyCallerID
	detailNoOutsideCalls
	detailTollAllow
	detailMaxCalls
	detailMaxMinutes
	detailNetworks
	detailLANOnly
	detailPermit
	detailDeny
	detailMatch
	detailHost
	detailOptionalSRTP
	detailCallGroup
	detailRing
	detailDND
	detailCallWaiting
	detailWithhold
	numDetails

	noDetail = numDetails // of a column that has a restriction
)

// ownNames has our name of a detail, and then those that lists of people have for it.
var ownNames = [numDetails][]string{
	detailName:               {"name", "display name", "full name", "caller id name"},
	detailFirstName:          {"first name", "given name"},
	detailLastName:           {"last name", "surname", "family name"},
	detailMailbox:            {"voicemail", "mailbox"},
	detailPIN:                {"voicemail pin", "mailbox pin", "pin"},
	detailEmail:              {"email", "mail"},
	detailEmailOnly:          {"email_only"},
	detailCallerID:           {"caller_id"},
	detailEmergencyCallerID:  {"emergency_caller_id"},
	detailClass:              {"class"},
	detailNetworks:           {"networks"},
	detailMaxCalls:           {"max_calls"},
	detailMaxMinutes:         {"max_minutes"},
	detailNumber:             {"public number", "number"},
	detailPickupGroup:        {"pickup_group"},
	detailForward:            {"forward"},
	detailForwardBusy:        {"forward_busy"},
	detailForwardNoAnswer:    {"forward_no_answer"},
	detailForwardUnreachable: {"forward_unreachable"},
	detailAlsoRing:           {"also_ring"},
	detailRing:               {"ring"},
	detailDND:                {"dnd"},
	detailCallWaiting:        {"call_waiting"},
	detailWithhold:           {"withhold"},
}

// detailNames has all names of each detail. Of several in one file the earliest is used. That is
// ours, unless it means something else in another system: FreePBX's mailbox is that of the message
// lamp, and its callerid is the internal one.
var detailNames = func() (all [numDetails][]string) {
	for d := range numDetails {
		switch d {
		case detailMailbox, detailPIN, detailEmail, detailCallerID, detailNumber, detailPickupGroup:
			all[d] = slices.Concat(vendorNames(d), ownNames[d])
		default:
			all[d] = slices.Concat(ownNames[d], vendorNames(d))
		}
	}
	return all
}()

// detailColumn is where a file has a detail.
type detailColumn struct {
	detail  detail
	index   int // in a row
	heading string

	restriction *restriction
	filled      bool // some row has a value
}

// detailColumns are those of a file. A record has its cells in their order.
type detailColumns []detailColumn

func detailColumnsOf(h *header) detailColumns {
	folded := make([]string, len(h.Names))
	for i, name := range h.Names {
		if _, known := h.Column(i); !known {
			folded[i] = sheet.Fold(name)
		}
	}
	var all detailColumns
	for d, names := range detailNames {
		for _, name := range names {
			if name == "pin" && h.Has(colIMSI, colK) { // it is the SIM's
				continue
			}
			if i := slices.Index(folded, sheet.Fold(name)); i >= 0 {
				all = append(all, detailColumn{detail: detail(d), index: i, heading: h.Heading(i)})
				break
			}
		}
	}
	for i, name := range folded {
		if r, ok := vendorUses[name].(*restriction); ok {
			all = append(all, detailColumn{detail: noDetail, index: i, heading: h.Heading(i), restriction: r})
		}
	}
	return all
}

// find returns the place of a detail, or -1.
func (all detailColumns) find(d detail) int {
	return slices.IndexFunc(all, func(c detailColumn) bool { return c.detail == d })
}

// at returns the detail of the column with an index.
func (all detailColumns) at(index int) (d detail, ok bool) {
	for _, c := range all {
		if c.index == index {
			return c.detail, true
		}
	}
	return 0, false
}

// givesMailboxes reports whether a row can ask for a mailbox. An e-mail address does not: most
// lists of people have one.
func (all detailColumns) givesMailboxes() bool {
	return all.find(detailMailbox) >= 0 || all.find(detailPIN) >= 0
}

// apply gives a record its cells, and skips one of FreePBX that stands for no SIP phone.
func (all detailColumns) apply(r *record, row sheet.Row) {
	if len(all) == 0 {
		return
	}
	r.details, r.spansRows = make([]sheet.Cell, len(all)), row.SpansRows
	for n, c := range all {
		if c.index < len(row.Cells) {
			r.details[n] = row.Cells[c.index]
		}
	}
	if n := all.find(detailTech); n >= 0 && !r.hasSecret() {
		if tech := sheet.Fold(r.details[n].Text); slices.Contains([]string{"virtual", "custom", "dahdi"}, tech) {
			r.skip = "it is a " + tech + " extension, which has no SIP phone and no secret"
		}
	}
}
