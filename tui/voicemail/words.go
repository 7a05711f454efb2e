package voicemail

import (
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
)

// The command line has the same words.

// Size writes the bytes of audio, in the unit of voicemail.storage_mb.
func Size(bytes int64) string {
	switch {
	case bytes < 1<<20:
		return fmt.Sprint((bytes+1023)>>10, " kB")
	case bytes < 100<<20:
		return fmt.Sprintf("%.1f MB", float64(bytes)/(1<<20))
	case bytes < 10<<30:
		return fmt.Sprint(bytes>>20, " MB")
	}
	return fmt.Sprint(bytes>>30, " GB")
}

// Storage describes the use, the limit and the copies of a store.
func Storage(s api.VoicemailStorage) string {
	text := fmt.Sprintf("%s of %s used", Size(s.Bytes), Size(s.Limit))
	switch {
	case s.Full():
		text += ", full"
	case s.NearlyFull():
		text += ", nearly full"
	}
	switch {
	case s.Copies == 1:
		text += ", 1 copy"
	case s.Copies > 1:
		text += fmt.Sprintf(", %d copies", s.Copies)
	}
	if n := s.Missing + s.Lost; n > 0 {
		text += fmt.Sprintf(", %d missing", n)
	}
	if s.Unmailed > 0 {
		text += fmt.Sprintf(", %d not mailed", s.Unmailed)
	}
	return text
}

// State says why a mailbox takes no messages, or soon will take none; "" otherwise.
func State(b api.MailboxSummary, zone *time.Location) string {
	switch {
	case !b.SetAsideUntil.IsZero():
		return "set aside until " + b.SetAsideUntil.In(zone).Format(time.DateOnly)
	case b.MaxMessages == 0:
		return "removed"
	case b.Full:
		return "full"
	case b.NearlyFull:
		return "nearly full"
	}
	return ""
}

// SetAsideNote says what the removal of a subscriber does to its mailboxes; "" without any.
func SetAsideNote(s api.Subscriber) string {
	if len(s.Mailboxes) == 0 {
		return ""
	}
	return "the mailbox of " + strings.Join(s.Mailboxes, " and ") + " is set aside until its retention ends"
}
