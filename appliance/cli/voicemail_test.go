package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/media/codec/tone"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/media/mediaserver/voicemail"
)

// mediaNode returns a store, and a function that runs a command against a node that has it.
func mediaNode(t *testing.T) (*kvtest.Store, func(stdin, command string) result) {
	store := &kvtest.Store{}
	socket := node(t, &admintest.Source{MediaServer: mediaserver.Admin{Store: store, Domain: "example.test"}})
	t.Chdir(t.TempDir())
	return store, func(stdin, command string) result {
		t.Helper()
		return run(t, Hooks{}, stdin, append(strings.Fields(command), "--socket", socket)...)
	}
}

func writeMedia(t *testing.T, name string, data []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, data, 0o600); err != nil {
		t.Fatal(err)
	}
}

func secondOfTone() []byte {
	pcm := make([]int16, 8000)
	tone.NewGenerator(440, 8000).Fill(pcm)
	return wav.Encode(pcm)
}

func TestAMailboxIsSetShownAndRemoved(t *testing.T) {
	store, bw := mediaNode(t)
	writeMedia(t, "hello.wav", secondOfTone())
	const shown = "Mailbox    sip:1001@example.test\nRing       15s\nPIN        yes\nGreeting   own\nKeep days  30\nMessages   0 of 20\n"
	bw("4711\r\n", "voicemail set 1001 --pin-stdin --ring 15s --greeting hello.wav").is(t, shown, "", OK)
	bw("", "voicemail show 1001").is(t, shown, "", OK)

	audio, err := kv.Write(t.Context(), store, make([]byte, 16000))
	if err != nil {
		t.Fatal(err)
	}
	entry, _ := json.Marshal(voicemail.Message{From: "Eve\x1b[2J", Received: at(0), Audio: audio})
	if err := store.Put(t.Context(), "sip:1001@example.test", kv.Record{Name: voicemail.Prefix + "message/m1", Value: entry}); err != nil {
		t.Fatal(err)
	}
	if r := bw("", "voicemail show 1001"); !strings.Contains(r.out, "\nm1  ") || strings.Contains(r.out, "\x1b") {
		t.Errorf("the message is shown as %q", r.out)
	}
	bw("", "voicemail get 1001 m1 -o m.wav").is(t, "message m1 is in m.wav\n", "", OK)
	bw("", "voicemail get 1001 m1 -o m.wav").is(t, "", "bellwether: m.wav already exists; choose another name\n", Failed)
	if saved, _ := os.ReadFile("m.wav"); len(saved) != 44+2*16000 || bw("", "voicemail get 1001 m1 -o -").out != string(saved) {
		t.Errorf("the file has %d bytes, or standard output has other ones", len(saved))
	}
	bw("", "voicemail remove 1001").is(t, "", "bellwether: the mailbox of sip:1001@example.test has 1 message; delete them first, or give --force\n", Failed)
	bw("", "voicemail delete 1001 m1").is(t, "message m1 is deleted\n", "", OK)
	bw("", "voicemail remove 1001").is(t, "the mailbox of sip:1001@example.test is removed\n", "", OK)
	var b api.Mailbox
	if r := bw("", "voicemail show 1001 --json"); json.Unmarshal([]byte(r.out), &b) != nil || b.Enabled || len(store.AllKeys()) > 0 {
		t.Errorf("after the removal the mailbox is %s, and the store has %q", r.out, store.AllKeys())
	}
}

func TestBadMailboxesAndMenusGetOneLineAndStoreNothing(t *testing.T) {
	store, bw := mediaNode(t)
	writeMedia(t, "song.wav", []byte("ID3 this is no WAV file"))
	writeMedia(t, "tabs.yaml", []byte("menus:\n\tmain:\n"))
	writeMedia(t, "missing.yaml", []byte("menus:\n  main:\n    prompt: gone.wav\n    keys:\n      1: hangup\n"))
	for _, tt := range []struct{ stdin, command, want string }{
		{"12x45", "voicemail set 1001 --pin-stdin", "4 to 12 digits"},
		{"\n", "voicemail set 1001 --pin-stdin", "the PIN is empty"},
		{"", "voicemail set 1001 --pin", "give --pin-stdin"},
		{"", "voicemail set 1001 --ring 0s", "whole seconds"},
		{"", "voicemail set 1001 --ring 1h", "give 1 to 170"},
		{"", "voicemail set 1001 --keep-days 0", "begin at 1"},
		{"", "voicemail set 1001 --greeting song.wav", "song.wav: "},
		{"", "voicemail set 1001 --dir ring", "--dir is for a ring"},
		{"", "voicemail get 1001 m1", `has no message "m1"`},
		{"", "attendant set 100 tabs.yaml", "tabs.yaml: line 2: "},
		{"", "attendant check missing.yaml", "gone.wav"},
		{"", "attendant show 100", "has no attendant"},
	} {
		r := bw(tt.stdin, tt.command)
		if r.code == OK || r.out != "" || strings.Count(r.err, "\n") != 1 || !strings.Contains(r.err, tt.want) || strings.Contains(r.err, "12x45") {
			t.Errorf("%s: %+v, want one line with %q", tt.command, r, tt.want)
		}
	}
	if keys := store.AllKeys(); len(keys) > 0 {
		t.Errorf("the store has %q", keys)
	}
}

func TestAMenuIsStoredWithThePromptsBesideIt(t *testing.T) {
	_, bw := mediaNode(t)
	const menu = "menus:\n  main:\n    prompt: sounds/hello.wav\n    keys:\n      1: transfer 1001\n"
	writeMedia(t, "office/menu.yaml", []byte(menu))
	writeMedia(t, "office/sounds/hello.wav", secondOfTone())
	bw("", "attendant check office/menu.yaml").is(t, "office/menu.yaml is a valid menu, with 1 prompt of its own\n", "", OK)
	bw("", "attendant set 100 office/menu.yaml").is(t, "the attendant answers sip:100@example.test, with 1 prompt of its own\n", "", OK)
	bw("", "attendant show 100").is(t, "# sip:100@example.test; open now: yes\n# sounds/hello.wav: 1.0s\n"+menu, "", OK)
	bw("", "attendant remove 100").is(t, "the attendant of sip:100@example.test is removed\n", "", OK)
}

func TestVoicemailTouchesNoFileFromADistance(t *testing.T) {
	client := api.New(node(t, &admintest.Source{}))
	defer client.Close()
	for command, want := range map[string]string{
		"voicemail set 1001 --greeting hello.wav": "no file is read on the node",
		"voicemail get 1001 m1":                   "no file is written on the node",
		"voicemail show 1001 --dir ring":          "--dir",
	} {
		var out, errs strings.Builder
		if code := Remote(t.Context(), strings.Fields(command), IO{strings.NewReader(""), &out, &errs}, "1.3", client); code != Usage || !strings.Contains(errs.String(), want) {
			t.Errorf("%s: code %d, %q", command, code, errs.String())
		}
	}
}

func TestSilenceAndAMenuThatNoCallReachesAreWarnings(t *testing.T) {
	_, bw := mediaNode(t)
	writeMedia(t, "quiet.wav", wav.Encode(make([]int16, 8000)))
	writeMedia(t, "menu.yaml", []byte("menus:\n  main: {prompt: quiet.wav, on_timeout: menu sales}\n  sales: {tries: 1}\n  night: {tries: 1}\n  Closed: {tries: 1}\n"))
	for _, tt := range []struct{ command, want string }{
		{"voicemail set 1001 --greeting quiet.wav", "quiet.wav is silent"},
		{"attendant check menu.yaml", "quiet.wav is silent"},
		{"attendant set 100 menu.yaml", `nothing leads to the menu "night"; give it a key`},
		{"attendant set 100 menu.yaml", `nothing leads to the menu "Closed"; add hours`},
	} {
		if r := bw("", tt.command); r.code != OK || !strings.Contains(r.err, "warning: "+tt.want) || strings.Contains(r.err, "sales") {
			t.Errorf("%s: %+v, want the warning %q", tt.command, r, tt.want)
		}
	}
}
