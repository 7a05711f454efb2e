package filestore

import (
	"fmt"

	"bellwether/controller/api"
)

// Warnings returns what a PN, which has no alarms, tells of its audio. That on space comes first.
func Warnings(u api.VoicemailStorage) (lines []string) {
	const remedy = "; free space on its disk, delete messages, or add PNs"
	switch {
	case u.Full():
		lines = append(lines, "the PN has no room for more audio"+remedy)
	case u.NearlyFull():
		lines = append(lines, fmt.Sprintf("the PN has room for only %d MB more audio%s", (u.Limit-u.Bytes)>>20, remedy))
	}
	if u.Lost > 0 {
		lines = append(lines, fmt.Sprintf("audio files are lost on every PN (%d); its log names the mailboxes", u.Lost))
	}
	if u.Missing > 0 {
		lines = append(lines, fmt.Sprintf("audio files are missing (%d); start the PNs that are down", u.Missing))
	}
	if u.Error != "" {
		lines = append(lines, "audio is not copied or migrated: "+u.Error)
	}
	if u.Unmailed > 0 {
		lines = append(lines, u.EmailWarning())
	}
	return lines
}
