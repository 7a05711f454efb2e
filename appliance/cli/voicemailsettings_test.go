package cli

import (
	"strings"
	"testing"

	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/email/emailtest"
)

func TestVoicemailIsConfiguredForEmail(t *testing.T) {
	_, bw := mediaNode(t)
	server := emailtest.Start(t, email.StartTLS)
	writeMedia(t, "ca.pem", []byte(server.CA))
	for _, tt := range []struct {
		command, want string
		ok            bool
	}{
		{"test-email a@example.org", "no mail server is set", false},
		{"configure --language de", "give one of en, es", false},
		{"configure --operator 1;0", "is not a number", false},
		{"configure --smtp-server smtp://mail.test/", "HOST:PORT", false},
		{"configure --smtp-server mail.test", "needs a sender", false},
		{"configure --smtp-server mail.test:465 --smtp-from pbx@example.org", "TLS          implicit", true},
		{"configure --smtp-server " + server.Address + " --smtp-user pbx --password-stdin", "TLS          starttls", true},
		{"test-email a@example.org", "is not trusted", false},
		{"configure --smtp-server mail.test", "together with the password", false},
		{"configure --smtp-ca ca.pem --password-stdin", "the given CA", true},
		{"configure --operator 10 --language FR", "asterisk-core-sounds-fr-g722 is not installed", true},
		{"settings --json", server.Address, true},
		{"test-email " + emailtest.Unknown, "no such user", false},
		{"test-email a@example.org", "has taken a mail", true},
		{"configure --smtp-server=", "Mail server  none", true},
		{"set 60 --email alice", "is not an e-mail address", false},
		{"set 60 --email b@example.org --email a@example.org --email-only --members 21,22", "a@example.org, b@example.org; then deleted", true},
		{"set 60 --email=", "Members    21@example.test, 22@example.test\n$", true},
	} {
		r := bw(server.Password, "voicemail "+tt.command)
		if said := r.out + r.err + "$"; !strings.Contains(said, tt.want) || (r.code == OK) != tt.ok || strings.Contains(said, server.Password) {
			t.Fatalf("%s: got %+v, want %q", tt.command, r, tt.want)
		}
	}
	if to := server.Next().Get("To"); to != "<a@example.org>" {
		t.Errorf("the mail is for %s", to)
	}
}
