package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestUserShowGivesTheLastRefusalOfARegisteredUser(t *testing.T) {
	if r := run(t, Hooks{}, "", "user", "show", "+491", "--json", "--socket", node(t, cluster())); r.code != OK || strings.Contains(r.out, "last_refusal") {
		t.Errorf("without a refusal: %+v", r)
	}
	const cause = "the Contact \x1b[2J\nis malformed"
	src := cluster()
	src.Registered[0].LastRefusal = &api.Refusal{At: at(1), Cause: cause}
	socket := node(t, src)

	r := run(t, Hooks{}, "", "user", "show", "+491", "--socket", socket)
	_, row, _ := strings.Cut(r.out, "Last refusal")
	if !strings.Contains(row, "2026-11-30 12:00:01 UTC, because the Contact") || strings.Count(row, "\n") != 1 || strings.Contains(row, "\x1b") {
		t.Errorf("the row is %q, want time and cause as text on one line", row)
	}
	var got struct {
		LastRefusal map[string]string `json:"last_refusal"`
	}
	r = run(t, Hooks{}, "", "user", "show", "+491", "--json", "--socket", socket)
	if err := json.Unmarshal([]byte(r.out), &got); err != nil || got.LastRefusal["cause"] != cause || got.LastRefusal["at"] != "2026-11-30T12:00:01Z" {
		t.Errorf("JSON %s, %v", r.out, err)
	}
}
