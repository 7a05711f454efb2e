package role

import (
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func TestRefusalsKeepTheLastOneUntilItIsRemoved(t *testing.T) {
	var table Refusals
	last := Refusal{At: time.Unix(2, 0), Why: "second"}
	table.Put("alice", Refusal{At: time.Unix(1, 0), Why: "first"})
	table.Put("alice", last)
	for i := range 20 * refusalEntries { // some of them share alice's entry
		other := "user" + strconv.Itoa(i)
		table.Put(other, Refusal{})
		if got := table.Refused(other); got != (Refusal{}) {
			t.Fatalf("Refused(%s) = %+v, want none", other, got)
		}
	}
	if got := table.Refused("alice"); got != last {
		t.Errorf("Refused(alice) = %+v, want %+v", got, last)
	}
	table.Put("alice", Refusal{})
	if got := table.Refused("alice"); got != (Refusal{}) {
		t.Errorf("after its removal, Refused(alice) = %+v", got)
	}
}

func TestRefusalsTruncateALongCause(t *testing.T) {
	var table Refusals
	table.Put("alice", Refusal{Why: strings.Repeat("ü", 60000)})
	if got := table.Refused("alice").Why; len(got) > maxWhy || !utf8.ValidString(got) || !strings.HasSuffix(got, "ü…") {
		t.Errorf("Why has %d bytes: %q", len(got), got)
	}
}

func TestRegistrationsOfOthersDisplaceNoRefusal(t *testing.T) {
	var table Refusals
	want := Refusal{At: time.Unix(1, 0), Why: "barred"}
	table.Put("alice", want)
	for i := range 20 * refusalEntries {
		table.Accepted("user"+strconv.Itoa(i), time.Unix(2, 0))
	}
	if got := table.Refused("alice"); got != want {
		t.Errorf("Refused(alice) = %+v, want %+v", got, want)
	}
}
