package state

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"testing"
)

const extension = "sip:1001@example.org"

var toServicesVersion = Command{RaiseSchema: &RaiseSchema{To: ServicesVersion}}

func afterEach(t *testing.T, s *State, cmds ...Command) *State {
	t.Helper()
	for _, cmd := range cmds {
		next, results := s.Apply(s.Index()+1, []Command{cmd})
		if s = next; results[0].Err != nil {
			t.Fatalf("%v: %v", cmd, results[0].Err)
		}
	}
	return s
}

func withServices(t *testing.T, s *State, users map[string]UserServices) *State {
	t.Helper()
	cmds, err := s.PublishServices(users)
	if err != nil {
		t.Fatal(err)
	}
	s = afterEach(t, s, cmds...)
	if again, _ := s.PublishServices(users); len(again) > 0 {
		t.Fatalf("%d commands are left", len(again))
	}
	return s
}

func viaSnapshot(t *testing.T, s *State) *State {
	t.Helper()
	var b bytes.Buffer
	if err := EncodeSnapshot(&b, s); err != nil {
		t.Fatal(err)
	}
	s, err := DecodeSnapshot(&b)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

//test:long
func TestListedServicesMigrateAndLoseTheirLimit(t *testing.T) {
	users := func(n int) map[string]UserServices {
		all := map[string]UserServices{}
		for i := range n {
			all[fmt.Sprintf("sip:%d@pbx.example.org", 10_000+i)] = UserServices{RingSeconds: 1 + i%170, Attendant: i%5 == 0, Owner: UnknownOwner}
		}
		return all
	}
	check := func(s *State, users map[string]UserServices) {
		t.Helper()
		for identity, want := range users {
			if got := s.UserServices(identity); got.RingSeconds != want.RingSeconds || got.Attendant != want.Attendant {
				t.Fatalf("%s has %+v, want %+v", identity, got, want)
			}
			if s.UserServices(identity[:len(identity)-1]) != (UserServices{}) {
				t.Fatalf("a prefix of %s has its services", identity)
			}
		}
	}
	few, many := users(20_000), users(100_000)
	s := withServices(t, New(), few)
	check(s, few)
	if _, err := s.PublishServices(many); err == nil || s.Schema() >= ServicesVersion {
		t.Errorf("schema %d takes them all: %v", s.Schema(), err)
	}
	late, _ := s.PublishServices(map[string]UserServices{extension: {Attendant: true}})
	s = afterEach(t, s, toServicesVersion)
	check(s, few)
	if next, results := s.Apply(s.Index()+1, late); results[0].Err == nil || next.settings.n > 0 {
		t.Errorf("a late list got %v, and %d settings are left", results[0].Err, next.settings.n)
	}
	check(viaSnapshot(t, withServices(t, s, many)), many)
}

func TestAMailboxEndsWhenItsOwnerLosesTheIdentity(t *testing.T) {
	local := func(impi, identity string) Command {
		return Command{PutSubscribers: &PutSubscribers{Subscribers: []Subscriber{
			{IMPI: impi, Identities: []Identity{{URI: identity}}, HA1: HA1{"MD5": "0123456789abcdef0123456789abcdef"}},
		}}}
	}
	external := func(impi string) Command {
		return Command{PutExternal: &PutExternal{Subscriber: Subscriber{IMPI: impi, Identities: []Identity{{URI: extension}}}}}
	}
	ann, nobody := local("ann", extension), local("zoe", "sip:1@example.org")
	remove := Command{RemoveSubscriber: &RemoveSubscriber{IMPI: "ann"}}
	deregister := Command{RemoveExternal: &RemoveExternal{IMPI: "ann", Revision: 1}}
	for _, tt := range []struct {
		name  string
		first Command
		then  []Command
		kept  bool
	}{
		{"a new password", ann, []Command{ann}, true},
		{"removed and added again", ann, []Command{remove, ann}, false},
		{"another number", ann, []Command{local("ann", "sip:2@example.org")}, false},
		{"an external user deregisters and returns", external("ann"), []Command{deregister, external("ann")}, true},
		{"an external user becomes local", external("ann"), []Command{ann, ann}, true},
		{"the outside HSS gives the number to another", external("ann"), []Command{deregister, external("ben")}, false},
		{"the outside HSS ends the subscription", external("ann"), []Command{{RemoveExternal: &RemoveExternal{IMPI: "ann", Revision: 1, Permanent: true}}, external("ann")}, false},
		{"an external user is removed", external("ann"), []Command{remove, ann}, false},
		{"a release left it, and a subscriber is added", nobody, []Command{ann}, false},
		{"its external user was not registered at the upgrade", nobody, []Command{external("ann")}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := withServices(t, afterEach(t, New(), tt.first), map[string]UserServices{extension: {RingSeconds: 20, Attendant: true}})
			s = viaSnapshot(t, afterEach(t, afterEach(t, s, toServicesVersion), tt.then...))
			if u := s.UserServices(extension); u.Mailbox() != tt.kept || !u.Attendant || (len(s.Vacated(9)) == 0) != tt.kept {
				t.Errorf("got %+v, vacated %q", u, s.Vacated(9))
			}
		})
	}
}

func TestTheStoredFormsOfServicesAreStable(t *testing.T) {
	if got := serviceList(extension); got != "voicemail.users.a7" {
		t.Errorf("the setting is %s; stored ones would no longer be found", got)
	}
	u := UserServices{RingSeconds: 20, Attendant: true, Owner: Owner{"a", 7, true}, Vacated: true}
	if got := hex.EncodeToString(u.Encode()); got != "a46161f5616fa36165f561696161616e076172146176f5" {
		t.Errorf("the record is %s", got)
	}
	cmd, _ := Command{PutServices: &PutServices{[]IdentityServices{{extension, u}}}}.Encode()
	if !bytes.Contains(cmd, u.Encode()) {
		t.Error("a command has other bytes than a ring")
	}
}

func FuzzUserServices(f *testing.F) {
	f.Add(UserServices{RingSeconds: 20, Owner: Owner{IMPI: "a"}}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		u, _ := DecodeUserServices(b)
		if again, err := DecodeUserServices(u.Encode()); err != nil || again != u {
			t.Errorf("got %+v, %v; want %+v", again, err, u)
		}
	})
}
