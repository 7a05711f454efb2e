package backup

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/ha"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// shutDown writes the records of the office's store to the journal of an identity, and takes them
// out of the store. The audio stays.
func (o *office) shutDown(identity string) {
	ctx := o.t.Context()
	g, _ := o.st.VoicemailGroup()
	j, err := ha.OpenJournal(filepath.Join(o.Config.Node.DataDir, "store"), ha.Options{Identity: identity, Log: o.Log})
	must(o.t, err)
	keys, err := o.store.Keys(ctx, "", 100)
	must(o.t, err)
	for _, key := range keys {
		records, err := o.store.Get(ctx, key)
		must(o.t, err)
		for _, r := range records {
			var expires time.Time
			if r.TTL != 0 {
				expires = time.Now().Add(r.TTL)
			}
			j.Put(g.ID, "kv/"+key+"\x00"+r.Name, r.Value, expires, nil)
			must(o.t, o.store.Put(ctx, key, kv.Record{Name: r.Name}))
		}
	}
	must(o.t, j.Close())
}

// startUp starts the node with the records of its journal.
func (o *office) startUp() {
	j, err := ha.OpenJournal(filepath.Join(o.Config.Node.DataDir, "store"), ha.Options{Identity: "c1/n1", Log: o.Log})
	must(o.t, err)
	g, _ := o.st.VoicemailGroup()
	j.Range(g.ID, func(r ha.Record) bool {
		key, name, _ := strings.Cut(strings.TrimPrefix(r.Key, "kv/"), "\x00")
		record := kv.Record{Name: name, Value: r.Value}
		if !r.Expires.IsZero() {
			record.TTL = time.Until(r.Expires)
		}
		must(o.t, o.store.Put(o.t.Context(), key, record))
		return true
	})
	must(o.t, j.Close())
	o.start()
}

func TestARestoreKeepsTheLaterVoicemailOfTheDisk(t *testing.T) {
	eachFile := func(o *office, change func(file string) error) {
		files, _ := filepath.Glob(filepath.Join(o.Config.Node.DataDir, "store", "*"))
		for _, file := range files {
			must(o.t, change(file))
		}
	}
	for name, c := range map[string]struct {
		identity      string
		meanwhile     func(*office)
		afterShutdown func(*office)
		messages      int
		ringSeconds   int
	}{
		"it is intact": {messages: 2, ringSeconds: 9},
		"a message was deleted": {messages: 2, ringSeconds: 9, meanwhile: func(o *office) {
			box := o.mailbox(alice)
			must(o.t, box.Delete(o.t.Context(), box.Messages[slices.IndexFunc(box.Messages, func(m voicemail.Message) bool { return m.Audio.Size == 100 })]))
		}},
		"the number has a new holder": {messages: 2, ringSeconds: 20, meanwhile: func(o *office) {
			must(o.t, o.mailbox(alice).SetAside(o.t.Context()))
			must(o.t, o.mailbox(alice).Apply(o.t.Context(), voicemail.Change{Owner: state.Owner{IMPI: "alice@x", Since: 99}}))
			o.leave(alice, 300)
			aside := api.JoinSetAside(alice, o.mailbox(alice).ID)
			o.t.Cleanup(func() {
				if records, _ := o.store.Get(context.Background(), aside); len(voicemail.Read(nil, aside, records).Messages) != 1 {
					o.t.Errorf("the new holder's mailbox is set aside as %v", records)
				}
			})
		}},
		"the number has become an attendant": {messages: 2, ringSeconds: 20, meanwhile: func(o *office) {
			menu, err := attendant.NewDraft([]byte("menus: {main: {keys: {1: hangup}}}"), nil)
			must(o.t, err, o.mailbox(alice).SetAside(o.t.Context()), menu.Save(o.t.Context(), o.store, alice))
		}},
		"it is of another cluster": {identity: "c2/n1", messages: 1, ringSeconds: 20},
		"it is older than the backup": {messages: 2, ringSeconds: 20, afterShutdown: func(o *office) {
			eachFile(o, func(file string) error { return os.Chtimes(file, time.Time{}, time.Now().Add(-day)) })
		}},
		"it is damaged": {messages: 2, ringSeconds: 20, afterShutdown: func(o *office) {
			must(o.t, os.WriteFile(filepath.Join(o.Config.Node.DataDir, "store", "journal-00000000000000ff"), []byte("damaged"), 0o600))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := emptyOffice(t)
				must(t, o.mailbox(alice).Apply(t.Context(), voicemail.Change{Owner: o.st.OwnerOf(alice)}))
				o.leave(alice, 100)
				file := o.backUp()
				o.leave(alice, 200)
				must(t, o.mailbox(alice).Apply(t.Context(), voicemail.Change{RingSeconds: 9}))
				if c.meanwhile != nil {
					c.meanwhile(o)
				}
				if o.shutDown(cmp.Or(c.identity, "c1/n1")); c.afterShutdown != nil {
					c.afterShutdown(o)
				}
				must(t, o.restore(file), o.restore(file))
				o.startUp()
				o.wantMessages(alice, c.messages)
				records, err := o.store.Get(t.Context(), alice)
				if got := o.mailbox(alice).RingSeconds; got != c.ringSeconds || attendant.Exists(records) || voicemail.OwnerOf(records) != o.st.OwnerOf(alice) {
					t.Errorf("the mailbox rings for %d s, want %d; it has %v, %v", got, c.ringSeconds, records, err)
				}
			})
		})
	}
}

func TestALaterBackupPrevailsOverTheRestoreOfAnEarlierOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, o := emptyOffice(t), emptyOffice(t)
		var files []string
		for _, seconds := range []int{8, 9} {
			must(t, old.mailbox(alice).Apply(t.Context(), voicemail.Change{RingSeconds: seconds}))
			files = append(files, old.backUp())
			pass(time.Hour)
		}
		must(t, o.restore(files[0]))
		o.start()()
		o.shutDown("c1/n1")
		must(t, o.restore(files[1]))
		if o.startUp(); o.mailbox(alice).RingSeconds != 9 {
			t.Errorf("the mailbox is %+v", o.mailbox(alice).Settings)
		}
	})
}
