package state

import (
	"bytes"
	"strings"
	"testing"
)

func TestExternalSubscribers(t *testing.T) {
	plain := Subscriber{IMPI: "a@x", Identities: []Identity{{URI: "sip:a@x"}}}
	secret := plain
	secret.HA1 = HA1{"MD5": strings.Repeat("0", 32)}
	local := func(s Subscriber) Command {
		return Command{PutSubscribers: &PutSubscribers{Subscribers: []Subscriber{s}}}
	}
	put := Command{PutExternal: &PutExternal{Subscriber: plain, XML: "<x/>"}}
	update := Command{PutExternal: &PutExternal{Subscriber: plain, Update: true}}
	remove := Command{RemoveExternal: &RemoveExternal{IMPI: "a@x", Revision: 1}}
	for _, c := range []struct {
		name                      string
		commands                  []Command
		refused, stored, external bool
	}{
		{"a download stores an external subscriber", []Command{put}, false, true, true},
		{"secrets are refused", []Command{{PutExternal: &PutExternal{Subscriber: secret}}}, true, false, false},
		{"a local subscriber is not replaced", []Command{local(secret), put}, true, true, false},
		{"a local subscriber is not removed", []Command{local(secret), remove}, false, true, false},
		{"an update adds nobody", []Command{update}, true, false, false},
		{"an update does not prevent a removal", []Command{put, update, remove}, false, false, false},
		{"a new download prevents a removal", []Command{put, put, remove}, false, true, true},
		{"an operator cannot change the identities", []Command{put, local(plain)}, true, true, true},
		{"an operator cannot change the profile", []Command{put, {PutProfile: &PutProfile{Profile: Profile{Name: "a@x"}}}}, true, true, true},
		{"a password makes the subscriber local", []Command{put, local(secret)}, false, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, last := applyWithSnapshots(t, c.commands...)
			if _, stored := s.Subscription("a@x"); (last.Err != nil) != c.refused || stored != c.stored || s.External("a@x") != c.external {
				t.Errorf("got %v, stored %t, external %t", last.Err, stored, s.External("a@x"))
			}
		})
	}
}

func TestARemoteServerIsRemovedOnlyAtItsRevision(t *testing.T) {
	put := Command{PutRemoteServer: &RemoteServer{IMPI: "a@x", Name: "sip:s", Host: "s", Realm: "x", Peer: "s"}}
	for revision, stays := range []bool{false, true, false} {
		s, _ := applyWithSnapshots(t, put, put, Command{PutRemoteServer: &RemoteServer{IMPI: "a@x", Revision: uint64(revision)}})
		if _, ok := s.RemoteServer("a@x"); ok != stays {
			t.Errorf("revision %d: stored is %t", revision, ok)
		}
	}
}

// applyWithSnapshots passes the state through a snapshot after each command.
func applyWithSnapshots(t *testing.T, commands ...Command) (s *State, last Result) {
	s = New()
	for _, cmd := range commands {
		next, results := s.Apply(s.Index()+1, []Command{cmd})
		var b bytes.Buffer
		err := EncodeSnapshot(&b, next)
		if err == nil {
			s, err = DecodeSnapshot(&b)
		}
		if err != nil {
			t.Fatal(err)
		}
		last = results[0]
	}
	return s, last
}
