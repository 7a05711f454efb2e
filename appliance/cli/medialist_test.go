package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

func TestMailboxesAreListedAndExported(t *testing.T) {
	store, bw := mediaNode(t)
	bw("", "voicemail export -o none").is(t, "", "bellwether: there is no mailbox to export\n", Failed)
	writeMedia(t, "hello.wav", secondOfTone())
	bw("", "voicemail set ../../up --greeting hello.wav")
	bw("", "voicemail set 1001")
	var audio kv.Blob
	for _, id := range []string{"m1", "m2"} {
		audio, _ = kv.Write(t.Context(), store, make([]byte, 16000))
		entry, _ := json.Marshal(voicemail.Message{From: "=1+1\x1b[2J", Received: at(0), Audio: audio})
		if err := store.Put(t.Context(), "sip:1001@example.test", kv.Record{Name: voicemail.Prefix + "message/" + id, Value: entry}); err != nil {
			t.Fatal(err)
		}
	}
	if b, err := voicemail.Open(t.Context(), store, "sip:1001@example.test"); err != nil || b.SetAside(t.Context()) != nil {
		t.Fatal("the mailbox is not set aside", err)
	}
	var page api.MailboxPage
	if r := bw("", "voicemail list --match 1001@EX --json"); json.Unmarshal([]byte(r.out), &page) != nil || len(page.Mailboxes) != 1 || page.Mailboxes[0].Bytes != 32000 {
		t.Fatalf("got %+v", r)
	}
	aside := page.Mailboxes[0].User
	for _, command := range []string{"voicemail list", "voicemail show " + aside} {
		if r := bw("", command); !strings.Contains(r.out, "2 of 20") || !strings.Contains(r.out, "set aside until") {
			t.Errorf("%s: %+v", command, r)
		}
	}

	bw("", "voicemail export -o all").is(t, "exported 2 mailboxes with 3 recordings to all\n", "", OK)
	bw("", "voicemail export -o all").is(t, "", "bellwether: all is not empty; choose another folder\n", Failed)
	table, _ := os.ReadFile("all/messages.csv")
	if files, _ := filepath.Glob("all/*/*.wav"); len(files) != 3 || strings.Count(string(table), ",'=1+1") != 2 || strings.Contains(string(table), "\x1b") {
		t.Errorf("the files are %q, and the messages\n%s", files, table)
	}
	kv.Discard(t.Context(), store, audio)
	if r := bw("", "voicemail export -o damaged "+aside); r.code != Failed || !strings.Contains(r.err, "1 recording to damaged, but 1 could not be read") {
		t.Errorf("with lost audio: %+v", r)
	}
	bw("", "voicemail remove --force "+aside).is(t, "the mailbox of "+aside+" is removed\n", "", OK)
}

func TestAnExportedAttendantIsTakenBack(t *testing.T) {
	_, bw := mediaNode(t)
	const menu = "timezone: UTC\nclosed_days: [2001-08-01..2001-08-03] # holidays\nmenus:\n  main: {prompt: a/b.mp3, on_timeout: menu m}\n  m: {prompt: ./a/b.mp3}\n"
	writeMedia(t, "office.yaml", []byte(menu))
	writeMedia(t, "a/b.mp3", secondOfTone())
	bw("", "attendant set 100 office.yaml")
	bw("", "attendant export 100 -o one").is(t, "exported 1 attendant with 1 recording to one\n", "", OK)
	bw("", "attendant set 200 one").is(t, "the attendant answers sip:200@example.test, with 2 prompts of its own\n", "", OK)
	bw("", "attendant export -o all").is(t, "exported 2 attendants with 2 recordings to all\n", "", OK)
	first, _ := os.ReadFile("one/a/b.mp3")
	for name, want := range map[string]string{"menu.yaml": menu, "a/b.mp3": string(first)} {
		if got, err := os.ReadFile("all/200@example.test/" + name); err != nil || string(got) != want {
			t.Errorf("%s has changed on the way: %v", name, err)
		}
	}
	if r := bw("", "attendant list"); strings.Count(r.out, "16 kB") != 2 {
		t.Errorf("got %+v", r)
	}
}
