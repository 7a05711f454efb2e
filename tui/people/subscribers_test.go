package people

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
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

// to moves down to the field with a label, or to the buttons for "".
func (st *stage) to(label string) {
	st.t.Helper()
	for range 20 {
		if text := st.text(); label != "" && strings.Contains(text, "▶ "+label) || label == "" && st.top().Keys(&st.c)[1].Help == "switch button" {
			return
		}
		st.do(key("tab"))
	}
	st.t.Fatalf("there is no field %q:\n%s", label, st.text())
}

// fill types texts into fields, each after its label, from top to bottom. "→" takes the next choice.
func (st *stage) fill(pairs ...string) {
	st.t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if st.to(pair[0]); pair[1] == "→" {
			st.do(key("right"))
		} else {
			st.do(viewtest.Type(pair[1]))
		}
	}
}

func (st *stage) submit() {
	st.t.Helper()
	st.to("")
	st.do(key("enter"))
}

func TestASubscriberIsAdded(t *testing.T) {
	src, stored := registry(t)
	st := newStage(t, src, NewSubscribers(nil))
	st.do(key("a"))
	viewtest.Golden(t, "add", st.top(), st.c)
	st.hides("Realm", "SIM: K", "Repeat password", "E-mail")
	st.fill("Number", "bob", "Password", "hush", "Repeat password", "hush", "IMPI and SIM", "→", "Stored as", "→")
	st.hides("hush")
	st.submit()
	if st.said != "bob is added" || len(*stored) != 1 {
		t.Fatalf("it says %q:\n%s", st.said, st.text())
	}
	// MD5 of bob@example.org:example.org:hush
	if got := (*stored)[0]; got.HA1 != (api.Credentials{MD5: "ef1155816639764e202285a59e1f6fc8"}) || got.Identities[0].URI != "sip:bob@example.org" {
		t.Errorf("stored with %s and %v", got.HA1.MD5, got.Identities)
	}
	st.shows("bob@example.org", "password (MD5)")
}

func TestOneFormHasTheWholeUser(t *testing.T) {
	src, stored := registry(t)
	st := newStage(t, src, NewSubscribers(nil))
	st.do(key("a"))
	st.fill("Number", "21", "Name", "Front désk", "Public numbers", "+49305550121", "May call", "→")
	st.submit()
	made := regexp.MustCompile(`Password +(\w{16})\b`).FindStringSubmatch(st.text())
	if made == nil {
		t.Fatalf("no password is shown:\n%s", st.text())
	}
	viewtest.Check(t, st.top(), st.c)
	if got := (*stored)[len(*stored)-1]; got.ShortHA1 != provisioning.Algorithms(nil).Credentials("21", "example.org", made[1]) {
		t.Errorf("the password that is shown is not the stored one")
	}
	st.do(key("enter"), key("home"))
	st.shows("NAME", "Front désk")
	st.hides(made[1])

	st.do(key("e"))
	st.shows("Front désk", "+49305550121", "internal")
	st.fill("Name", "Reception", "Public numbers", ", +49305550122")
	st.submit()
	r, err := load(t.Context(), st.node, "21@example.org")
	if err != nil || r.Name != "Reception" || !slices.Equal(r.numbers, []string{"+49305550121", "+49305550122"}) || r.class != "internal" {
		t.Errorf("stored %+v, %v:\n%s", r, err, st.text())
	}
}

func TestWhatCannotBeASubscriberIsToldAtItsField(t *testing.T) {
	src, stored := registry(t)
	for _, tt := range []struct {
		name   string
		fields []string
		want   string
	}{
		{"nothing", nil, "enter the number that colleagues dial"},
		{"300 characters", []string{"Number", strings.Repeat("x", 300)}, "is not an IMPI"},
		{"a number that is not ASCII", []string{"Number", "jürgen"}, "is not an IMPI"},
		{"a long name", []string{"Number", "21", "Name", strings.Repeat("é", 65)}, "the name has 65 characters"},
		{"two passwords", []string{"Number", "bob", "Password", "a", "Repeat password", "b"}, "the passwords do not match"},
		{"a foreign identity", []string{"Number", "bob", "IMPI and SIM", "→", "Identities", "mailto:bob"}, `"mailto:bob" is not a public identity`},
		{"a number that is taken", []string{"Number", "alice"}, "alice is already a user"},
		{"an identity of another one", []string{"Number", "bob", "IMPI and SIM", "→", "Identities", "tel:+4930"}, "tel:+4930 belongs to"},
		{"a public number that is none", []string{"Number", "bob", "Public numbers", "soon"}, "public number: "},
	} {
		t.Run(tt.name, func(t *testing.T) {
			st := newStage(t, src, NewSubscribers(nil))
			st.do(key("a"))
			st.fill(tt.fields...)
			st.submit()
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
	st.do(key("a"))
	st.fill("Number", "bob@example.org", "Password", "hush", "Repeat password", "hush")
	node := st.node
	st.node = api.New(filepath.Join(t.TempDir(), "nobody"))
	st.submit()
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
	st.do(key("e"))
	st.fill("IMPI and SIM", "→", "Identities", " sip:desk@example.org")
	viewtest.Golden(t, "edit", st.top(), st.c)
	st.submit()
	if len(*stored) != 1 || !(*stored)[0].Keep || len((*stored)[0].Identities) != 3 {
		t.Fatalf("stored %+v:\n%s", *stored, st.text())
	}
	st.shows("sip:desk@example.org", "password (MD5)")
	st.do(key("e"))
	st.fill("IMPI and SIM", "→", "Realm", "b")
	st.submit()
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
	st.do(key("e"))
	st.fill("Password", "hush", "Repeat password", "hush")
	other(provisioned("alice", "tel:+4930", "sip:sales@example.org"))
	st.submit()
	if len(*stored) > 0 {
		t.Fatalf("stored %+v", *stored)
	}
	viewtest.Golden(t, "edit-meanwhile", st.top(), st.c)

	other(provisioned("alice", "tel:+4930", "sip:sales@example.org")) // with another password, perhaps
	st.submit()
	st.shows("the password or SIM has changed")
	st.submit()
	if len(*stored) != 1 || len((*stored)[0].Identities) != 3 || (*stored)[0].HA1.MD5 == "" || st.said != "alice@example.org is stored" {
		t.Errorf("stored %+v; it says %q:\n%s", *stored, st.said, st.text())
	}

	st.do(key("e"))
	st.fill("IMPI and SIM", "→", "Identities", " sip:desk@example.org")
	other(provisioned("alice"))
	st.submit()
	st.shows("sip:desk@example.org", "now sip:alice@example.org")
}

func TestAnAMFWithoutASIMIsNotThrownAway(t *testing.T) {
	src, stored := registry(t)
	st := newStage(t, src, NewSubscribers(nil))
	st.do(key("e"), key("up")) // from the first field there is nothing above
	st.fill("IMPI and SIM", "→", "SIM: AMF", "9000")
	st.submit()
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
	st.do(key("i"), viewtest.Type(file+"x"), key("enter"), key("enter"), key("enter"), key("enter"))
	st.shows("no such file")
	st.do(key("backspace"))
	write("impi,impus,password\nb ob,sip:bob@example.org,hush\ncarol@example.org,,#N/A\n")
	st.do(key("enter"), key("enter"), key("enter"), key("enter"))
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
