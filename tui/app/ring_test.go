package app

import (
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/admin"
	"bellwether/controller/admin/admintest"
	"bellwether/tui/viewtest"
)

// atPN opens the UI of a PN without a cluster.
func atPN(t *testing.T, r *viewtest.Ring, env ...string) *window {
	cfg := Config{
		Client: inMemory(t, admin.Handler(new(admintest.Source))), Ring: r, Voicemail: viewtest.NewVoicemail(),
		Name: "PN " + viewtest.PN(1), Env: env,
	}
	w := &window{t: t, at: viewtest.Now, m: New(t.Context(), cfg)}
	w.tell(tea.WindowSizeMsg{Width: 80, Height: 24}, openedMsg{})
	w.wait()
	w.answer()
	return w
}

func TestTheRingAndAMailboxAreReached(t *testing.T) {
	for _, tt := range []struct {
		name, keys, want string
		cluster          bool
	}{
		{"a PN opens on the ring", "", "PNs: 5 of 5 up", false},
		{"the help is the frame's", "`?`", "What the keys do now", false},
		{"the palette has no command of a cluster", "`:` `worker`", "No command is like that", false},
		{"a command returns to the ring", "`enter` `:` `pn lookup 1001` `enter`", "Lookup of 1001", false},
		{"a mailbox is opened by its user", "`v` `1001` `enter`", "1 new", false},
		{"a key opens the ring", "`r`", "PNs: 5 of 5 up", true},
		{"a leave shows its plan", "`:` `pn leave cologne` `enter`", "cologne hands over", true},
		{"a subscriber has a mailbox", "`6` `v`", "voicemail of alice@example.org", true},
		{"a user has a mailbox", "`4` `enter` `v`", "1 new", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := atPN(t, viewtest.NewRing(5, 0))
			if tt.cluster {
				w = sit(t, "ring")
			}
			if w.follow(tt.keys); !strings.Contains(w.text(), tt.want) {
				t.Errorf("%q is not in\n%s", tt.want, w.text())
			}
		})
	}
}

func TestAPNIsNotStaleBeforeItsFirstStatusAndHasLettersWithoutColours(t *testing.T) {
	for env, letters := range map[string]bool{"NO_COLOR=": false, "NO_COLOR=1": true, "LC_ALL=C": true} {
		w := atPN(t, viewtest.NewRing(1, 0), "LANG=C.UTF-8", env)
		w.tell(tickMsg(w.at.Add(time.Minute)))
		if got := w.text(); strings.Contains(got, "AAAA") != letters || w.m.old() {
			t.Errorf("%s:\n%s", env, got)
		}
	}
}
