package voicemail

import (
	"path/filepath"
	"testing"

	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func show(t *testing.T, screen view.Screen, source *viewtest.Voicemail) *viewtest.Session {
	c := viewtest.Small()
	c.Voicemail = source
	return viewtest.Open(t, screen, c)
}

func TestPicturesOfTheLists(t *testing.T) {
	for name, screen := range map[string]view.Screen{"mailboxes": newList(mailboxes), "attendants": newList(attendants), "menu": menu{number: "100"}} {
		s := show(t, screen, viewtest.NewVoicemail())
		viewtest.Golden(t, name, s.Screen, s.Context)
	}
}

func TestTheListsExportAndRemove(t *testing.T) {
	t.Chdir(t.TempDir())
	source := viewtest.NewVoicemail()
	show(t, newList(mailboxes), source).Do(viewtest.Press("x"), text("one"), enter, enter)
	show(t, newList(mailboxes), source).Do(viewtest.Press("X"), text("all"), enter, enter)
	show(t, newList(attendants), source).Do(viewtest.Press("x"), text("menu"), enter, enter)
	for pattern, want := range map[string]int{"one/*/*.wav": 2, "all/*/*.wav": 6, "menu/*": 2} {
		if files, _ := filepath.Glob(pattern); len(files) != want {
			t.Errorf("%s: got %q", pattern, files)
		}
	}
	show(t, newList(attendants), source).Do(viewtest.Press("d"), viewtest.Press("right"), enter)
	show(t, newList(attendants), source).Shows("No attendants")
}
