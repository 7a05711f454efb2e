package voicemail

import (
	"os"
	"reflect"
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/viewtest"
)

type text = viewtest.Type

const enter = viewtest.Press("enter")

func open(t *testing.T, source *viewtest.Voicemail, keys ...viewtest.Press) *viewtest.Session {
	c := viewtest.Small()
	c.Voicemail = source
	s := viewtest.Open(t, New("sip:1001@example.org"), c)
	for _, k := range keys {
		s.Do(k)
	}
	return s
}

func TestPictures(t *testing.T) {
	source := viewtest.NewVoicemail()
	s := open(t, source)
	viewtest.Golden(t, "mailbox", s.Screen, s.Context)
	for _, name := range viewtest.Odd {
		source.Box.Messages = append(source.Box.Messages, api.VoiceMessage{ID: name, From: name})
	}
	source.Box.Full = true
	s = open(t, source)
	s.Shows("10 of 10 messages, full", "9 new")
	viewtest.Check(t, s.Screen, s.Context)
	viewtest.Check(t, open(t, source, "down", "down", "d").Screen, s.Context)
}

func TestAMessageIsSavedAndReplacesNoFile(t *testing.T) {
	t.Chdir(t.TempDir())
	const name = "voicemail-20260503-010201.wav"
	source := viewtest.NewVoicemail()
	open(t, source, "down", "w", enter, enter)
	open(t, source, "w").Do(text(name), enter, enter).Shows("already")
	if got, err := os.ReadFile(name); string(got) != "m1" {
		t.Errorf("the file has %q, %v", got, err)
	}
}

func TestTheConsoleWritesNoFile(t *testing.T) {
	s := open(t, viewtest.NewVoicemail())
	s.Context.NoFiles, s.Context.Shell = "this runs on the node", "ssh ops@n1"
	s.Do(viewtest.Press("w")).Shows("No file is written", "ssh ops@n1", "'voicemail get -o - sip:1001@example.org m2'", "> voicemail-20260504-025301.wav")
}

func TestNothingIsDeletedWithoutConfirmation(t *testing.T) {
	source := viewtest.NewVoicemail()
	open(t, source, "d", enter)
	open(t, source, "D", enter)
	open(t, source, "down", "d", "right", enter)
	if left := source.Box.Messages; len(left) != 1 || left[0].ID != "m2" {
		t.Errorf("%v is left, want m2", left)
	}
	open(t, source, "D", "right", enter)
	open(t, source).Shows("has no mailbox")
}

func TestAMailboxIsMade(t *testing.T) {
	source := new(viewtest.Voicemail)
	s := open(t, source, "e")
	s.Do(text("12x"), enter).Shows("***", "enter digits only")
	s.Do(viewtest.Press("backspace"), text("34"), enter, text("15"), enter, enter, enter, text("a@example.org"), enter, enter, enter, enter)
	if want := (api.MailboxChange{PIN: "1234", RingSeconds: 15, Email: []string{"a@example.org"}}); !reflect.DeepEqual(source.Change, want) {
		t.Errorf("got %+v, want %+v", source.Change, want)
	}
}

func TestAMailboxThatIsSetAsideIsGivenToAUser(t *testing.T) {
	source := viewtest.NewVoicemail()
	const name = "sip:1001@example.org~k3q7ma"
	c := viewtest.Small()
	c.Voicemail = source
	s := viewtest.Open(t, New(name), c)
	s.Do(viewtest.Press("e")).Shows("join those of a user")
	s.Do(text("1002"), enter, enter)
	if source.Change.Restore != name {
		t.Errorf("the change is %+v", source.Change)
	}
}
