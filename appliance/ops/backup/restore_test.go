package backup

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/machine/diskspace"
	"bellwether/controller/state"
	"bellwether/cscf/report/cdr/replica"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

func (o *office) target() Target {
	return Target{DataDir: o.Config.Node.DataDir, Node: "n1", ClusterID: "c1", Controllers: []string{"n1"}, Disk: o.Disk}
}

func (o *office) restore(file string) error {
	if _, err := opened(o.t, file).Restore(o.t.Context(), o.target()); err != nil {
		return err
	}
	pass(0) // Raft names a snapshot by its time
	r, err := consensus.Survey(filepath.Join(o.Config.Node.DataDir, "raft"), "n1", "c1")
	o.st = r.State
	return err
}

func (o *office) wantMessages(user string, want int) {
	o.t.Helper()
	got := o.mailbox(user).Messages
	for _, m := range got {
		_, err := m.Audio.Read(o.t.Context(), o.store)
		must(o.t, err)
	}
	if len(got) != want {
		o.t.Errorf("%s has %d messages, want %d", user, len(got), want)
	}
}

// dump returns every record with its TTL, and all audio.
func (o *office) dump() (lines []string) {
	keys, err := o.store.Keys(o.t.Context(), "", 100)
	must(o.t, err)
	for _, key := range keys {
		records, err := o.store.Get(o.t.Context(), key)
		must(o.t, err)
		for _, r := range records {
			lines = append(lines, fmt.Sprint(key, r))
		}
		for _, ref := range mediaserver.Blobs(records) {
			data, err := ref.Read(o.t.Context(), o.store)
			must(o.t, err)
			lines = append(lines, ref.ID+string(data))
		}
	}
	slices.Sort(lines)
	return lines
}

func TestARestoreBringsBackVoicemailAndCallRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, restored := newOffice(t), emptyOffice(t)
		pass(20 * day)
		o.leave(alice, 100)
		must(t, o.mailbox(bob).SetAside(t.Context()))
		file := o.backUp()
		pass(11 * day)
		want := api.BackupContents{Mailboxes: 2, Messages: 3, Greetings: 2, Attendants: 1, AudioBytes: 2<<20 + 16100, CallRecords: 1}
		if b := opened(t, file); fmt.Sprint(b.Manifest.Contents) != fmt.Sprint(want) || b.Expired != 2 {
			t.Errorf("got %+v with %d expired, want %+v with 2", b.Manifest.Contents, b.Expired, want)
		}
		greeting, err := o.mailbox(alice).Greeting.Read(t.Context(), o.store)
		if raw, _ := os.ReadFile(file); err != nil || bytes.Contains(raw, []byte("alice@")) || bytes.Contains(raw, greeting[:16]) {
			t.Errorf("it can be read without its key: %v", err)
		}
		must(t, restored.restore(file), restored.restore(file))
		restored.start()
		if !slices.Equal(restored.dump(), o.dump()) {
			t.Error("the restored store differs")
		}
		calls, err := os.ReadFile(filepath.Join(restored.Config.Node.DataDir, replica.CopiesDir, callFile+".jsonl"))
		if err != nil || !bytes.Equal(calls, o.calls) || restored.usedBytes() > 1<<20 {
			t.Errorf("the call records are %q, %v; %d bytes are used", calls, err, restored.usedBytes())
		}
		restored.wantAlarm("")
	})
}

func TestAnInterruptedLoadContinuesAndRespectsLaterChanges(t *testing.T) {
	for name, newHolder := range map[string]bool{"the users stay": false, "a number has a new holder": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				old, o := newOffice(t), emptyOffice(t)
				old.leave(bob, 7)
				must(t, o.restore(old.backUp()))
				o.Voicemail = watchedStore{o.store, func(size int) error { return map[int]error{7: kv.ErrDiskFull}[size] }}
				stop := o.start()
				pass(3 * time.Second)
				o.wantAlarm(kv.ErrDiskFull.Error())
				stop()
				if lacks := opened(t, o.backUp()).Manifest.Contents.Lacks; len(lacks) != 1 || !o.mailbox(bob).HasPIN() {
					t.Errorf("meanwhile a backup lacks %q, and bob's PIN is set: %v", lacks, o.mailbox(bob).HasPIN())
				}
				must(t, o.mailbox(alice).Delete(t.Context(), o.mailbox(alice).Messages[0]))
				key := bob
				if newHolder {
					key = api.JoinSetAside(bob, o.mailbox(bob).ID)
					must(t, o.mailbox(bob).SetAside(t.Context()), o.mailbox(bob).Apply(t.Context(), voicemail.Change{}))
					defer o.wantMessages(bob, 0)
				}
				o.Voicemail = o.store
				o.start()
				o.wantMessages(alice, 0)
				o.wantMessages(key, 2)
				o.wantAlarm("")
			})
		})
	}
}

func TestALoadSkipsWhatIsDamagedAndSaysSo(t *testing.T) {
	for name, gone := range map[string]bool{"a recording is damaged": false, "the file is gone": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := emptyOffice(t)
				must(t, o.restore(newOffice(t).backUp()))
				_, file := restoring(o.st)
				file = filepath.Join(stageDir(o.Config.Node.DataDir), file)
				data, err := os.ReadFile(file)
				must(t, err, os.Remove(file))
				if data[len(data)/4] ^= 1; !gone {
					must(t, os.WriteFile(file, data, 0o600))
				}
				o.start()
				pass(2 * checkEvery)
				o.wantAlarm("was not loaded")
				if a, b := o.mailbox(alice), o.mailbox(bob); !gone && (!a.HasPIN() || !b.HasPIN() || len(a.Messages)+len(b.Messages) != 1) {
					t.Errorf("the mailboxes have %v and %v", a.Messages, b.Messages)
				}
			})
		})
	}
}

func TestARestoreThatCannotFinishChangesNothing(t *testing.T) {
	b := opened(t, newOffice(t).backUp())
	for name, fault := range map[string]func(*office, *Target, context.CancelFunc){
		"no room for the load": func(o *office, _ *Target, _ context.CancelFunc) { o.capacity = 4 << 20 },
		"other audio takes the room": func(o *office, to *Target, _ context.CancelFunc) {
			o.capacity = 7 << 20
			must(o.t, os.Mkdir(to.DataDir+"/voicemail", 0o700), os.WriteFile(to.DataDir+"/voicemail/other", noise(3<<20), 0o600))
		},
		"the disk fills": func(o *office, to *Target, _ context.CancelFunc) {
			to.Progress = func(string, int64, int64) { o.capacity = 1 << 20 }
		},
		"interrupted": func(_ *office, to *Target, cancel context.CancelFunc) {
			to.Progress = func(string, int64, int64) { cancel() }
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := emptyOffice(t)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			to := o.target()
			fault(o, &to, cancel)
			before := o.usedBytes()
			if _, err := b.Restore(ctx, to); !diskspace.Exhausted(err) && !errors.Is(err, context.Canceled) || o.usedBytes() != before {
				t.Errorf("%v; %d bytes are used, and were %d", err, o.usedBytes(), before)
			}
		})
	}
}

func TestTheRestoredNodeServesTheMailboxes(t *testing.T) {
	st := apply(cluster(t),
		state.Command{PutNode: &state.Node{Name: "n2", Service: netip.MustParseAddr("192.0.2.2"), Controller: true}},
		state.Command{PutWorker: &state.Worker{ID: "v1", Kind: state.Voicemail, Node: "n2"}})
	g, _ := st.VoicemailGroup()
	for name, st := range map[string]*state.State{
		"it has no voicemail worker": st,
		"it has an idle one":         apply(st, state.Command{PutWorker: &state.Worker{ID: "v7", Kind: state.Voicemail, Node: "n1"}}),
		"the group had no service":   apply(st, state.Command{Unserve: &state.Unserve{Group: g.ID, Epoch: g.Epoch}}),
	} {
		st = unassigned(st, "n1")
		if g, _ := st.VoicemailGroup(); st.ActiveNode(g.ID) != "n1" || g.Standby() != "v1" || describe(st).Workers != 3 {
			t.Errorf("%s: the group is %+v", name, g)
		}
	}
}

// forged returns a backup with a right checksum, in which a part is replaced or added.
func forged(t testing.TB, b Backup, part, content string) string {
	f, err := os.Create(filepath.Join(t.TempDir(), "forged.tar"))
	must(t, err)
	must(t, writeArchive(t.Context(), f, nil, &b.Manifest, func(w *archiveWriter) error {
		others := entries{}
		for name, e := range b.contents.entries {
			if name != part {
				others[name] = e
			}
		}
		return errors.Join(w.copyAll(others, &meter{ctx: t.Context()}),
			w.addPart(part, b.contents.key, func(w io.Writer) error { _, err := io.WriteString(w, content); return err }))
	}), f.Close())
	return f.Name()
}

func TestHostileNamesAndSizesAreRefused(t *testing.T) {
	b := opened(t, newOffice(t).backUp())
	first := b.contents.objects[0]
	listed := func(rest string) string { return fmt.Sprintf(`{"name":%q,"size":%d,%s}`, first.Name, first.Size, rest) }
	opened(t, forged(t, b, indexName, listed(`"audio":"a"`)))
	for name, c := range map[string]struct{ part, content string }{
		"an entry outside":        {"../x", ""},
		"audio outside":           {indexName, listed(`"audio":"../x"`)},
		"call records outside":    {indexName, listed(`"file":"../../x"`)},
		"a huge size":             {indexName, listed(`"audio":"a","size":999999999999`)},
		"a negative size":         {indexName, listed(`"audio":"a","size":-1`)},
		"an endless line":         {voicemailName, strings.Repeat(" ", 2*maxLine)},
		"a key of the audio":      {voicemailName, `{"key":"audio/x"}`},
		"a key with a NUL":        {voicemailName, `{"key":"sip:a\u0000b"}`},
		"a record of other kinds": {voicemailName, `{"key":"sip:a@x","records":[{"name":"contact"}]}`},
	} {
		got, err := Verify(t.Context(), forged(t, b, c.part, c.content), b.contents.key, nil)
		if got.Close(); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if got := opened(t, forged(t, b, first.Name, strings.Repeat("x", first.Size))); got.Damaged == nil || got.Manifest.Contents.Greetings != 1 {
		t.Errorf("with other audio under a name, it holds %+v", got.Manifest.Contents)
	}
	for _, h := range []tar.Header{{Name: stateName, Size: 1 << 40}, {Name: stateName, Typeflag: tar.TypeSymlink, Linkname: "x"}} {
		var file bytes.Buffer
		must(t, tar.NewWriter(&file).WriteHeader(&h))
		if _, err := scan(bytes.NewReader(file.Bytes()), int64(file.Len())); !errors.Is(err, ErrDamaged) {
			t.Errorf("%+v: %v", h, err)
		}
	}
}

func FuzzContents(f *testing.F) {
	const key = Key("key")
	name := key.objectName([]byte("x"))
	f.Add(fmt.Sprintf(`{"name":%q,"size":1,"audio":"a"}`+"\n"+`{"name":%[1]q,"size":1,"file":%q}`, name, callFile),
		`{"key":"sip:a@x","records":[{"name":"voicemail/greeting","value":"eyJpZCI6ImEiLCJzaXplIjoxfQ==","expires":"2030-01-01T00:00:00Z"}]}`)
	f.Fuzz(func(t *testing.T, index, keys string) {
		b := Backup{contents: contents{key: key, entries: entries{}}}
		for part, content := range map[string]string{indexName: index, voicemailName: keys, name: "x"} {
			var sealed bytes.Buffer
			must(t, key.seal(&sealed, func(w io.Writer) error { _, err := io.WriteString(w, content); return err }))
			b.contents.entries[part] = io.NewSectionReader(bytes.NewReader(sealed.Bytes()), 0, int64(sealed.Len()))
		}
		if err := b.verifyContents(t.Context(), "", nil); err != nil && !errors.Is(err, ErrDamaged) {
			t.Error(err)
		}
	})
}
