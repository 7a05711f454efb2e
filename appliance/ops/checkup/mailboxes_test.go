package checkup

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/monitor"
)

func TestMailboxesThatNeedAttentionAreNamed(t *testing.T) {
	use := api.VoicemailStorage{FullMailboxes: []string{"sip:21@example.org"}, Lost: 1}
	for i := range api.MaxNamedMailboxes + 1 {
		use.UnheardMailboxes = append(use.UnheardMailboxes, fmt.Sprintf("sip:%d@example.org", 100+i))
	}
	all := mailboxes(api.Status{Alarms: monitor.PN{Self: "a", Storage: use}.Alarms()})
	if len(all) != api.MaxNamedMailboxes+2 {
		t.Fatalf("got %+v", all)
	}
	if got := all[0].Error(); !strings.Contains(got, "mailbox 21@example.org is full") || !strings.Contains(got, "voicemail set 21@example.org --email") {
		t.Errorf("the first is %q", got)
	}
	if got := all[len(all)-1].Error(); !strings.Contains(got, "more than 25 mailboxes") || !strings.Contains(got, "voicemail list") {
		t.Errorf("the last is %q", got)
	}
}
