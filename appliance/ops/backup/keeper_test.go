package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/machine/diskspace"
	"bellwether/controller/state"
	"bellwether/cscf/report/cdr/replica"
	"bellwether/media/mediaserver/attendant"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/media/mediaserver/voicemail"
	"bellwether/packaging/eventually"
)

const (
	alice, bob = "sip:alice@x", "sip:bob@x"
	callFile   = "2000-01-01.n2.0123456789abcdef"
	day        = 24 * time.Hour
)

// office is a node with a Keeper.
type office struct {
	*Keeper
	t        *testing.T
	st       *state.State
	store    *kvtest.Store
	calls    []byte
	down     []string   // nodes whose call records cannot be fetched
	capacity int64      // of the disk
	stateMu  sync.Mutex // for the goroutines of the Keeper
}

func emptyOffice(t *testing.T) *office {
	o := &office{t: t, store: &kvtest.Store{}, capacity: 1 << 30}
	o.st = apply(cluster(t), state.Command{PutWorker: &state.Worker{ID: "v1", Kind: state.Voicemail, Node: "n1"}})
	cfg := node(t)
	cfg.Workers = []config.Worker{{ID: "v1"}}
	o.Keeper = NewKeeper(Host{
		Config: cfg, Version: "v1", Log: slog.New(slog.DiscardHandler), Voicemail: o.store,
		State: func() *state.State {
			o.stateMu.Lock()
			defer o.stateMu.Unlock()
			return o.st
		},
		Propose: func(_ context.Context, cmd state.Command) error {
			o.stateMu.Lock()
			defer o.stateMu.Unlock()
			o.st = apply(o.st, cmd)
			return nil
		},
		Disk: func(string) diskspace.Usage {
			return diskspace.Usage{Bytes: uint64(o.capacity), FreeBytes: uint64(max(0, o.capacity-o.usedBytes()))}
		},
		CallRecords: func(context.Context) CallRecords {
			return CallRecords{
				Files: []replica.File{{Name: callFile, Size: int64(len(o.calls))}}, Missing: o.down,
				Open: func(context.Context, replica.File) io.Reader { return bytes.NewReader(o.calls) },
			}
		},
	})
	return o
}

// newOffice has an attendant, a call record, and two mailboxes with PIN, greeting and a message of 1 MB.
func newOffice(t *testing.T) *office {
	o := emptyOffice(t)
	for _, user := range []string{alice, bob} {
		must(t, o.mailbox(user).Apply(t.Context(), voicemail.Change{PIN: "1234", Greeting: noise(8000)}))
		o.leave(user, 1<<20)
	}
	menu, err := attendant.NewDraft([]byte("menus: {main: {keys: {1: hangup}}}"), nil)
	must(t, err)
	must(t, menu.Save(t.Context(), o.store, "sip:100@x"))
	o.calls = []byte(`{"id":"1","from":"sip:alice@x"}` + "\n")
	return o
}

func noise(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.Read(b)
	return b
}

func (o *office) usedBytes() (size int64) {
	_ = filepath.Walk(o.Config.Node.DataDir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			size += info.Size()
		}
		return nil
	})
	return size
}

func (o *office) mailbox(user string) *voicemail.Mailbox {
	b, err := voicemail.Open(o.t.Context(), o.store, user)
	must(o.t, err)
	return b
}

func (o *office) leave(user string, size int) voicemail.Message {
	b, err := kv.WriteBlob(o.t.Context(), o.store, kv.NewBlobID(), noise(size), 30*day)
	value := fmt.Appendf(nil, `{"audio":{"id":%q,"size":%d}}`, b.ID, b.Size)
	must(o.t, err, o.store.Put(o.t.Context(), user, kv.Record{Name: voicemail.Prefix + "message/" + b.ID, Value: value, TTL: 30 * day}))
	return voicemail.Message{ID: b.ID, Audio: b}
}

// start starts the node anew, in virtual time.
func (o *office) start() (stop func()) {
	ctx, cancel := context.WithCancel(o.t.Context())
	o.Keeper = NewKeeper(o.Host)
	go o.Run(ctx)
	synctest.Wait()
	stop = func() { cancel(); synctest.Wait() }
	o.t.Cleanup(cancel)
	return stop
}

// pass lets time go by, and leaves the node idle.
func pass(d time.Duration) {
	time.Sleep(d + time.Millisecond)
	synctest.Wait()
}

// change changes what the node's goroutines read.
func (o *office) change(fn func()) {
	must(o.t, o.lock(o.t.Context()))
	defer o.unlock()
	fn()
}

func (o *office) backUp() string {
	file, _, err := o.Create(o.t.Context(), "")
	must(o.t, err)
	return file
}

func (o *office) list() []Listed {
	all, err := List(o.dir())
	must(o.t, err)
	return all
}

// wantAlarm expects a text in the alarms, or with "" no alarm.
func (o *office) wantAlarm(want string) {
	o.t.Helper()
	got := ""
	for _, a := range o.Alarms() {
		got += a.Code + " " + a.Text + "\n"
	}
	if !strings.Contains(got, want) || want == "" && got != "" {
		o.t.Errorf("the alarms are %q, want %q", got, want)
	}
}

// alone copies a backup to an empty folder.
func alone(t *testing.T, file string) string {
	data, err := os.ReadFile(file)
	to := filepath.Join(t.TempDir(), "copy.tar")
	must(t, err, os.WriteFile(to, data, 0o600))
	return to
}

//test:long -run ^call_records_of_n3$
func TestIncompleteBackupsSaySoAndKeepTheLastCompleteOne(t *testing.T) {
	for lacks, fault := range map[string]func(*office){
		"mailboxes and attendants: down": func(o *office) { o.store.Fail(errors.New("down"), nil) },
		"call records of n3":             func(o *office) { o.down = []string{"n3"} },
		"messages: the disk":             func(o *office) { o.capacity = 5 << 20 },
		"1 of 5 recordings":              func(o *office) { kv.Discard(o.t.Context(), o.store, o.leave(bob, 9).Audio) },
	} {
		t.Run(lacks, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOffice(t)
				stop := o.start()
				pass(day)
				o.change(func() { fault(o) })
				pass(15 * day)
				stop()
				o.start()
				o.wantAlarm("backup_incomplete:n1 node n1: the nightly backup lacks " + lacks)
				all := o.list()
				if c := opened(t, alone(t, all[0].File)).Manifest.Contents; len(all) != 15 || c.Lacks != nil || c.Messages != 2 || o.usedBytes() > 5<<20 {
					t.Errorf("%d backups take %d bytes, and the oldest has %+v", len(all), o.usedBytes(), c)
				}
				if c := opened(t, all[14].File).Manifest.Contents; !strings.Contains(fmt.Sprint(c.Lacks), lacks) {
					t.Errorf("the newest lacks %q", c.Lacks)
				}
			})
		})
	}
}

func TestASmallWitnessLeavesTheMessagesOut(t *testing.T) {
	o := newOffice(t)
	o.Config.Workers, o.capacity = nil, 4<<20
	must(t, o.Automatic(t.Context(), Nightly))
	if c := o.list()[0].Contents; c.Mailboxes != 2 || c.Greetings != 2 || c.Messages != 0 || c.CallRecords != 1 || len(c.Lacks) != 1 {
		t.Errorf("the backup has %+v", c)
	}
	o.wantAlarm("")
}

// watchedStore calls a function before it reads or writes audio.
type watchedStore struct {
	Store
	before func(size int) error
}

func (s watchedStore) ReadBlob(ctx context.Context, b kv.Blob) ([]byte, error) {
	if err := s.before(b.Size); err != nil {
		return nil, err
	}
	return s.Store.ReadBlob(ctx, b)
}

func (s watchedStore) WriteBlob(ctx context.Context, id string, data []byte, ttl time.Duration) error {
	if err := s.before(len(data)); err != nil {
		return err
	}
	return s.Store.WriteBlob(ctx, id, data, ttl)
}

func TestAMessageThatIsDeletedDuringABackupIsNoLoss(t *testing.T) {
	o := newOffice(t)
	m := o.leave(bob, 9)
	o.Voicemail = watchedStore{o.store, func(int) error { return o.mailbox(bob).Delete(t.Context(), m) }}
	if c := opened(t, o.backUp()).Manifest.Contents; c.Messages != 2 || c.Lacks != nil {
		t.Errorf("the backup has %+v", c)
	}
}

func TestADiskThatFillsDuringABackupKeepsTheEarlierOnes(t *testing.T) {
	o := newOffice(t)
	must(t, o.Automatic(t.Context(), Nightly))
	before := o.usedBytes()
	o.leave(alice, 1<<20)
	o.Voicemail = watchedStore{o.store, func(int) error { o.capacity = o.usedBytes() + 1<<20; return nil }}
	err := o.Automatic(t.Context(), Nightly)
	if !diskspace.Exhausted(err) || strings.Contains(err.Error(), "\n") || o.usedBytes() != before {
		t.Errorf("%v; %d bytes are used, and were %d", err, o.usedBytes(), before)
	}
	o.wantAlarm("backup_failed")
	o.Voicemail, o.capacity = o.store, 1<<30
	o.backUp()
	o.wantAlarm("")
}

func TestTheHookIsRetriedAcrossARestartAndGetsAWholeBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, dir := newOffice(t), t.TempDir()
		o.Config.Backup.Hook = dir + "/hook"
		must(t, os.WriteFile(dir+"/hook", []byte("#!/bin/sh\ncp \"$1\" "+dir+"/remote/ 2>/dev/null || { echo unreachable; exit 3; }\n"), 0o700))
		for range 2 {
			o.SetHook(dir + "/hook")
			must(t, o.Automatic(t.Context(), Nightly))
			pass(time.Second)
		}
		o.start()
		o.wantAlarm(`exit status 3, output "unreachable"`)
		must(t, os.Mkdir(dir+"/remote", 0o700))
		pass(firstHookRetry)
		o.wantAlarm("")
		copies, err := List(dir + "/remote")
		if err != nil || len(copies) != 1 || opened(t, copies[0].File).Manifest.Contents.Messages != 2 {
			t.Fatalf("the copies are %+v, %v", copies, err)
		}
		must(t, os.Remove(copies[0].File))
		byHand := o.backUp()
		pass(0)
		if copies, _ = List(dir + "/remote"); len(copies) != 1 || filepath.Base(copies[0].File) != filepath.Base(byHand) {
			t.Errorf("the further copies are %+v", copies)
		}
	})
}

func TestAnotherHookEndsOneThatHangs(t *testing.T) {
	o, dir := emptyOffice(t), t.TempDir()
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	hooks := []string{dir + "/first", dir + "/second"}
	for _, hook := range hooks {
		must(t, os.WriteFile(hook, []byte("#!/bin/sh\n: >\"$0.ran\"\nexec sleep 999\n"), 0o700))
	}
	o.SetHook(hooks[0])
	o.backUp()
	wg.Go(func() { o.runHook(t.Context()) })
	for _, hook := range hooks {
		o.SetHook(hook)
		eventually.NoError(t, time.Minute, func() error { return os.Remove(hook + ".ran") })
	}
	o.wantAlarm("")
}
