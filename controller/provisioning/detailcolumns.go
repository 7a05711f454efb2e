package provisioning

import (
	"slices"

	"bellwether/controller/provisioning/sheet"
)

// detail is a meaning that a column can have beside those of a subscriber's identities and
// secrets. Unlike a column, it never refuses a file: a value that does not fit is a warning.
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
	numDetails
)

// detailNames has the names of each detail. Of several in one file the earliest is used:
// FreePBX's mailbox is that of the message lamp, and its callerid is the internal one.
var detailNames = [numDetails][]string{
	detailName:               {"name", "display name", "full name", "effective_caller_id_name", "caller id name"},
	detailFirstName:          {"first name", "given name", "directory_first_name"},
	detailLastName:           {"last name", "surname", "family name", "directory_last_name"},
	detailMailbox:            {"voicemail_enable", "voicemail_enabled", "EnableVoicemail", "VMEnable", "VMEnabled", "voicemail", "mailbox"},
	detailPIN:                {"voicemail_vmpwd", "voicemail_password", "voicemail pin", "mailbox pin", "VMPIN", "pin"},
	detailEmail:              {"voicemail_email", "voicemail_mail_to", "email", "email address", "mail"},
	detailEmailOption:        {"VMEmailOptions"},
	detailCallerID:           {"outboundcid", "outbound_caller_id_number", "OutboundCallerID", "caller_id"},
	detailClass:              {"class"},
	detailNumber:             {"public number", "DID", "number"},
	detailPickupGroup:        {"namedpickupgroup", "pickup_group", "call_group"},
	detailForward:            {"forward", "forward_all_destination"},
	detailForwardBusy:        {"forward_busy", "forward_busy_destination", "busy_dest"},
	detailForwardNoAnswer:    {"forward_no_answer", "forward_no_answer_destination", "noanswer_dest"},
	detailForwardUnreachable: {"forward_unreachable", "forward_user_not_registered_destination", "chanunavail_dest"},
	detailAlsoRing:           {"also_ring"},

	detailForwardOn:            {"forward_all_enabled"},
	detailForwardBusyOn:        {"forward_busy_enabled"},
	detailForwardNoAnswerOn:    {"forward_no_answer_enabled"},
	detailForwardUnreachableOn: {"forward_user_not_registered_enabled"},

	detailFollowMe:        {"findmefollow_grplist"},
	detailFollowMeOn:      {"findmefollow_enabled"},
	detailFollowMePreRing: {"findmefollow_pre_ring"},
	detailTech:            {"tech"},
}

// detailColumn is where a file has a detail.
type detailColumn struct {
	detail  detail
	index   int // in a row
	heading string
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
				all = append(all, detailColumn{detail(d), i, h.Heading(i)})
				break
			}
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
