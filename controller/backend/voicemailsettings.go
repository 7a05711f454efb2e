package backend

import (
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
)

// settingsDetail describes a change for the audit log, without the password.
func settingsDetail(c api.VoicemailSettingsChange) string {
	var parts []string
	for name, value := range map[string]*string{
		"operator": c.Operator, "language": c.Language, "mail server": c.SMTPServer, "TLS": c.SMTPTLS, "sender": c.SMTPFrom, "user": c.SMTPUser,
	} {
		if value != nil {
			parts = append(parts, fmt.Sprintf("%s %.80q", name, *value))
		}
	}
	if slices.Sort(parts); c.SMTPPassword != "" {
		parts = append(parts, "new password")
	}
	if c.SMTPCA != nil {
		parts = append(parts, "new CA")
	}
	return strings.Join(parts, ", ")
}
