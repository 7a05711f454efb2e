package voicemail

import (
	"time"

	"bellwether/controller/api"
)

// Locks has a line for each lockout of a mailbox.
func Locks(box api.Mailbox) (lines []string) {
	add := func(whom string, until time.Time) {
		if !until.IsZero() {
			lines = append(lines, "Locked     "+whom+" until "+until.Local().Format("2006-01-02 15:04")+", or a new PIN")
		}
	}
	add("for phones", box.LockedUntil)
	add("from outside", box.OutsideLockedUntil)
	return lines
}
