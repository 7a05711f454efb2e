package voicemailworker

import (
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestAMailboxReturnsOnlyToItsHolder(t *testing.T) {
	sim := func(impi string) state.Command {
		ids := []state.Identity{{URI: "sip:" + impi, Barred: true}, {URI: user}}
		return state.Command{PutExternal: &state.PutExternal{Subscriber: state.Subscriber{IMPI: impi, Identities: ids}, Take: true}}
	}
	replace := func(old, by string) state.Command {
		return state.Command{ReplaceExternal: &state.ReplaceExternal{Old: old, New: by}}
	}
	remove, ownMailbox := state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "old@x"}}, state.Command{}
	for _, tt := range []struct {
		name            string
		then            []state.Command
		messages, whole bool
		aside           int
	}{
		{"a new SIM is a new holder", []state.Command{sim("new@x")}, false, false, 1},
		{"it replaces the old one", []state.Command{sim("new@x"), replace("old@x", "new@x")}, true, true, 0},
		{"and is replaced in turn", []state.Command{sim("new@x"), replace("old@x", "new@x"), sim("third@x"), replace("new@x", "third@x")}, true, true, 0},
		{"it has a mailbox by then", []state.Command{sim("new@x"), ownMailbox, replace("old@x", "new@x")}, true, false, 0},
		{"the number moves back", []state.Command{sim("new@x"), ownMailbox, sim("old@x")}, true, true, 1},
		{"a later holder is replaced", []state.Command{sim("new@x"), sim("third@x"), replace("new@x", "third@x")}, false, false, 1},
		{"the old SIM has another user", []state.Command{sim("new@x"), remove, sim("old@x")}, false, false, 1},
	} {
		for _, restarts := range []bool{false, true} {
			t.Run(tt.name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					first := sim("old@x")
					first.PutExternal.Take = false // of a later schema
					d := newDirectory(t, first)
					d.outsideHSS = true
					d.storeReleased()
					d.apply(upgrade, local("ben", "sip:ben@example.org"))
					_, err := d.answer(t.Context(), api.MediaQuery{Op: api.SetMailbox, User: user, Mailbox: api.MailboxChange{Members: []string{"ben"}}})
					d.check(err)
					for _, cmd := range tt.then {
						if cmd == ownMailbox {
							d.ask(api.SetMailbox, user)
							continue
						}
						if d.apply(cmd); restarts {
							d.suspended.Clear()
							d.serve()
						} else {
							d.ask(api.ListMailboxes, "")
						}
					}
					b, aside := d.ask(api.ShowMailbox, user).(api.Mailbox), 0
					for _, listed := range d.ask(api.ListMailboxes, "").(api.MailboxPage).Mailboxes {
						if !listed.SetAsideUntil.IsZero() {
							aside++
						}
					}
					if (len(b.Messages) == 1) != tt.messages || d.st.UserServices(user).Mailbox() != tt.messages || aside != tt.aside {
						t.Fatalf("the number has %+v and %+v; %d mailboxes are set aside", b, d.st.UserServices(user), aside)
					}
					if tt.messages {
						d.ask(api.GetMessage, user)
					}
					time.Sleep(72 * time.Hour)
					b = d.ask(api.ShowMailbox, user).(api.Mailbox)
					if b.HasPIN != tt.whole || b.OwnGreeting != tt.whole || (len(b.Members) == 1) != tt.whole || len(b.Messages) > 0 {
						t.Errorf("after the retention time the number has %+v", b)
					}
				})
			})
		}
	}
}
