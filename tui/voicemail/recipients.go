package voicemail

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"bellwether/controller/api"
	"bellwether/tui/form"
)

// Names of the fields, and the choices of the last.
const addresses, members, afterEmail, keep, discard = "email", "members", "after", "keep", "delete"

// SplitList returns the words between commas, semicolons and spaces; never nil.
func SplitList(text string) []string {
	return append([]string{}, strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) })...)
}

// Recipients returns lines on who else gets the messages of a mailbox, and on failed mails.
func Recipients(box api.Mailbox) (lines []string) {
	if len(box.Members) > 0 {
		lines = append(lines, "Members    "+strings.Join(shortMembers(box), ", "))
	}
	if to := "E-mail     " + strings.Join(box.Email, ", "); len(box.Email) > 0 && box.EmailOnly {
		lines = append(lines, to+"; then deleted")
	} else if len(box.Email) > 0 {
		lines = append(lines, to)
	}
	if failed := slices.DeleteFunc(slices.Clone(box.Messages), func(m api.VoiceMessage) bool { return m.EmailError == "" }); len(failed) > 0 {
		lines = append(lines, fmt.Sprintf("Not mailed %d: %s", len(failed), failed[0].EmailError))
	}
	return lines
}

func shortMembers(box api.Mailbox) (users []string) {
	for _, member := range box.Members {
		users = append(users, strings.TrimPrefix(member, "sip:"))
	}
	return users
}

func recipientFields(box api.Mailbox) []form.Field {
	after := keep
	if box.EmailOnly {
		after = discard
	}
	return []form.Field{
		{Name: addresses, Label: "E-mail", Value: strings.Join(box.Email, ", "), List: true, Hint: "addresses that get each message"},
		{Name: afterEmail, Label: "Once mailed", Value: after, Choice: []string{keep, discard}},
		{Name: members, Label: "Members", Value: strings.Join(shortMembers(box), ", "), List: true, Hint: "users who share the mailbox"},
	}
}

// withRecipients adds only what differs, so that the form also works during an upgrade.
func withRecipients(change api.MailboxChange, box api.Mailbox, v form.Values) api.MailboxChange {
	if list := SplitList(v[addresses]); !slices.Equal(list, box.Email) {
		change.Email = list
	}
	if list := SplitList(v[members]); !slices.Equal(list, shortMembers(box)) {
		change.Members = list
	}
	if only := v[afterEmail] == discard; only != box.EmailOnly {
		change.EmailOnly = &only
	}
	return change
}
