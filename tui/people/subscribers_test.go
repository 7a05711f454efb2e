package people

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/viewtest"
)

// registry is a cluster with one subscriber, alice, and sees what is stored.
func registry(t *testing.T) (*admintest.Source, *[]api.NewSubscriber) {
	var all []api.NewSubscriber
	src := &admintest.Source{}
	if err := src.AddSubscriber(t.Context(), provisioned("alice", "tel:+4930"), false); err != nil {
		t.Fatal(err)
	}
	src.Release.Schema = api.ShortNameSchema
	src.Stored = func(s api.NewSubscriber) { all = append(all, s) }
	return src, &all
}

func TestASubscriberIsAdded(t *testing.T) {
	src, stored := registry(t)
	st := newStage(t, src, NewSubscribers(nil))
	st.do(key("a"))
	viewtest.Golden(t, "add", st.top(), st.c)
	st.do(viewtest.Type("bob"), key("tab"), key("tab"), key("tab"), viewtest.Type("hush"))
	st.hides("hush")
	st.do(key("tab"), viewtest.Type("hush"), key("tab"), key("right"))
	st.hides("hush")
	for range 5 {
		st.do(key("enter"))
	}
	if st.said != "bob@example.org is stored" || len(*stored) != 1 {
		t.Fatalf("it says %q:\n%s", st.said, st.text())
	}
	// MD5 of bob@example.org:example.org:hush
	if got := (*stored)[0]; got.HA1 != (api.Credentials{MD5: "ef1155816639764e202285a59e1f6fc8"}) || got.Identities[0].URI != "sip:bob@example.org" {
		t.Errorf("stored with %s and %v", got.HA1.MD5, got.Identities)
	}
	st.shows("bob@example.org", "password (MD5)")
}

func TestWhatCannotBeASubscriberIsToldAtItsField(t *testing.T) {
	src, stored := registry(t)
	for _, tt := range []struct {
		name, impi, identities, password, again string
		want                                    string
	}{
		{"nothing", "", "", "", "", "the IMPI is empty"},
		{"300 characters", strings.Repeat("x", 300) + "@example.org", "", "a", "a", "is not an IMPI"},
		{"a name that is not ASCII", "jürgen@example.org", "", "a", "a", "is not an IMPI"},
		{"no password", "bob@example.org", "", "", "", "enter a password, or K and OPc of a SIM"},
		{"two passwords", "bob@example.org", "", "a", "b", "the passwords do not match"},
		{"a foreign identity", "bob@example.org", "mailto:bob", "a", "a", `"mailto:bob" is not a public identity`},
		{"an IMPI that exists", "alice@example.org", "sip:a2@example.org", "a", "a", "alice@example.org already exists"},
		{"an identity of another one", "bob@example.org", "tel:+4930", "a", "a", "tel:+4930 belongs to alice@example.org"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			st := newStage(t, src, NewSubscribers(nil))
			st.do(key("a"), viewtest.Type(tt.impi), key("tab"), viewtest.Type(tt.identities), key("tab"), key("tab"), viewtest.Type(tt.password), key("tab"), viewtest.Type(tt.again))
			for range 6 {
				st.do(key("enter"))
			}
			st.shows(tt.want)
			viewtest.Check(t, st.top(), st.c)
		})
	}
	if len(*stored) > 0 {
		t.Errorf("stored %v", *stored)
	}
}

func TestAFormOutlivesTheConnection(t *testing.T) {
	src, stored := registry(t)
	st := newStage(t, src, NewSubscribers(nil))
	st.do(key("a"), viewtest.Type("bob@example.org"), key("tab"), key("tab"), key("tab"), viewtest.Type("hush"), key("tab"), viewtest.Type("hush"))
	node := st.node
	st.node = api.New(filepath.Join(t.TempDir(), "nobody"))
	for range 6 {
		st.do(key("enter"))
	}
	st.shows("no node is running here", "bob@example.org", "****")
	st.node = node
	st.do(key("enter"))
	if len(*stored) != 1 {
		t.Errorf("nothing is stored when the node is back:\n%s", st.text())
	}
}

func TestAChangedSubscriberKeepsHisPassword(t *testing.T) {
	src, stored := registry(t)
	st := newStage(t, src, NewSubscribers(nil))
	st.do(key("e"), viewtest.Type(" sip:desk@example.org"))
	viewtest.Golden(t, "edit", st.top(), st.c)
	for range 9 {
		st.do(key("enter"))
	}
	if len(*stored) != 1 || !(*stored)[0].Keep || len((*stored)[0].Identities) != 3 {
		t.Fatalf("stored %+v:\n%s", *stored, st.text())
	}
	st.shows("sip:desk@example.org", "password (MD5)")
	st.do(key("e"), key("tab"), viewtest.Type("b"))
	for range 8 {
		st.do(key("enter"))
	}
	st.shows("enter the password again")
}

// TestTwoWhoChangeASubscriberUndoNothingOfEachOther: the second one sees what the first
// one did, and has still what he wrote.
func TestTwoWhoChangeASubscriberUndoNothingOfEachOther(t *testing.T) {
	src, stored := registry(t)
	st := newStage(t, src, NewSubscribers(nil))
	other := func(s api.NewSubscriber) {
		t.Helper()
		if err := src.AddSubscriber(t.Context(), s, true); err != nil {
			t.Fatal(err)
		}
		*stored = nil
	}
	st.do(key("e"), key("tab"), key("tab"), viewtest.Type("hush"), key("tab"), viewtest.Type("hush"))
	other(provisioned("alice", "tel:+4930", "sip:sales@example.org"))
	for range 6 {
		st.do(key("enter"))
	}
	if len(*stored) > 0 {
		t.Fatalf("stored %+v", *stored)
	}
	viewtest.Golden(t, "edit-meanwhile", st.top(), st.c)

	other(provisioned("alice", "tel:+4930", "sip:sales@example.org")) // with another password, perhaps
	for range 9 {
		st.do(key("enter"))
	}
	st.shows("the password or SIM has changed")
	for range 9 {
		st.do(key("enter"))
	}
	if len(*stored) != 1 || len((*stored)[0].Identities) != 3 || (*stored)[0].HA1.MD5 == "" || st.said != "alice@example.org is stored" {
		t.Errorf("stored %+v; it says %q:\n%s", *stored, st.said, st.text())
	}

	st.do(key("e"), viewtest.Type(" sip:desk@example.org"))
	other(provisioned("alice"))
	for range 9 {
		st.do(key("enter"))
	}
	st.shows("sip:desk@example.org", "now sip:alice@example.org")
}

func TestAnAMFWithoutASIMIsNotThrownAway(t *testing.T) {
	src, stored := registry(t)
	st := newStage(t, src, NewSubscribers(nil))
	st.do(key("e"), key("up")) // from the first field there is nothing above
	for range 7 {
		st.do(key("tab"))
	}
	st.do(viewtest.Type("9000"), key("enter"), key("enter"))
	st.shows("▶ SIM: K", "enter K and OPc too: the AMF is stored with them")
	if len(*stored) > 0 {
		t.Errorf("stored %+v", *stored)
	}
}

func TestWhoIsRemovedIsNamedWithWhatHeLoses(t *testing.T) {
	src := cluster(t)
	st := newStage(t, src, NewSubscribers(nil))
	st.do(key("d"))
	viewtest.Golden(t, "remove", st.top(), st.c)
	st.do(viewtest.Type("user00@example.org"), key("enter"), key("enter"))
	st.shows("this is not user000@example.org")
	st.do(viewtest.Type("x"), key("esc"), key("y"))
	st.do(key("d"), viewtest.Type("user000@example.org"), key("enter"), key("enter"))
	if _, err := src.Subscriber(t.Context(), "user000@example.org"); err == nil || st.said != "user000@example.org is removed" {
		t.Errorf("he is still there; it says %q", st.said)
	}
	st.hides("user000")
}

func TestAFileIsSeenBeforeItIsImported(t *testing.T) {
	src, stored := registry(t)
	file := filepath.Join(t.TempDir(), "s.csv")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	st := newStage(t, src, NewSubscribers(nil))
	st.do(key("i"), viewtest.Type(file+"x"), key("enter"), key("enter"), key("enter"))
	st.shows("no such file")
	st.do(key("backspace"))
	write("impi,impus,password\nb ob,sip:bob@example.org,hush\ncarol@example.org,,#N/A\n")
	st.do(key("enter"), key("enter"), key("enter"))
	st.shows("Nothing can be imported", "2  the column impi holds no IMPI", "3  the column password has a spreadsheet's error mark")
	st.hides("hush")

	write("impi,impus,password\nalice@example.org,,\ncarol@example.org,,\n")
	st.stack = st.stack[:len(st.stack)-1] // as esc does
	st.do(key("enter"))
	st.shows("Nothing can be imported", "3  carol@example.org has no secret")

	write("impi,impus,password\nbob@example.org,,hush\nalice@example.org,,hush\n")
	st.stack = st.stack[:len(st.stack)-1] // as esc does
	st.do(key("enter"))
	viewtest.Golden(t, "import", st.top(), st.c)
	if len(*stored) > 0 {
		t.Errorf("stored %v before it was agreed to", *stored)
	}
	st.do(key("right"), key("enter"))
	if len(*stored) != 2 || st.said != "1 subscriber added, 1 updated (1 password)" {
		t.Errorf("stored %d; it says %q", len(*stored), st.said)
	}
	st.shows("bob@example.org")
}

func TestNoFileIsReadWhereTheOperatorHasNone(t *testing.T) {
	src, _ := registry(t)
	st := newStage(t, src, NewSubscribers(nil))
	st.c.NoFiles = "this runs on the node"
	for _, k := range st.top().Keys(&st.c) {
		if k.On[0] == "i" && k.Off != st.c.NoFiles {
			t.Errorf("the key is off because of %q", k.Off)
		}
	}
}
