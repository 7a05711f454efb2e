package filestore

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/machine/diskspace"
	"bellwether/media/mediaserver/kv"
)

var mirrored = api.VoicemailStorage{Copies: 2}

func TestAudioIsOnTwoDisksWhenItsWriteReturns(t *testing.T) {
	simulate(t, func(w *world) {
		for _, size := range []int{1, pieceSize - 32, pieceSize - 31, 960_000} {
			w.leave(size, month)
		}
		w.reports(mirrored)
		w.powerOff("a")
		w.powerOff("b")
		w.haveAll("a", "b")
	})
}

func TestAWriteWaitsForAStandbyUntilThatIsOutOfSync(t *testing.T) {
	simulate(t, func(w *world) {
		w.powerOff("b")
		time.AfterFunc(3*time.Second, func() { w.pair("a") })
		w.leave(100_000, month)
		if len(w.active().host.View().Nodes) > 1 {
			w.Fatal("the write has returned without the standby")
		}
		time.Sleep(2 * time.Second)
		w.reports(api.VoicemailStorage{Copies: 1})
		w.start("b")
		w.pair("a", "b")
		time.Sleep(2 * time.Second)
		w.reports(mirrored)
		w.haveAll("a", "b")
	})
}

func TestFilesFollowThePair(t *testing.T) {
	simulate(t, func(w *world) {
		w.pair("a")
		b := w.leave(100_000, month)
		w.powerOff("a")
		w.pair("b")
		time.Sleep(2 * time.Second)
		w.reports(api.VoicemailStorage{Copies: 1, Missing: 1})
		_, err := w.active().ReadBlob(w.Context(), b)
		w.want(err, kv.ErrIncomplete)

		w.start("a")
		w.playsAll()
		time.Sleep(time.Hour)
		w.haveAll("a", "b") // the second copy, although a is no holder
		w.pair("b", "c")
		time.Sleep(time.Hour)
		w.haveAll("b", "c")
		w.hasFiles("a", 0)
	})
}

func TestAMissingOrDamagedFileComesFromTheOtherCopy(t *testing.T) {
	for name, harm := range map[string]func(*world, string, kv.Blob){
		"a bit is flipped":      (*world).damage,
		"the folder is emptied": func(w *world, node string, _ kv.Blob) { w.disks[node].with(func() { clear(w.disks[node].files) }) },
		"it is cut": func(w *world, node string, b kv.Blob) {
			w.disks[node].with(func() { w.disks[node].files[nameOf(b)].data = []byte{1} })
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				b := w.leave(200_000, month)
				time.Sleep(time.Hour)
				harm(w, "a", b)
				w.playsAll()
				time.Sleep(2 * time.Second)
				w.haveAll("a")
				for _, node := range []string{"a", "b"} { // nobody listens
					harm(w, node, b)
					time.Sleep(scrubEvery + pollEvery)
					w.haveAll(node)
				}
			})
		})
	}
}

func TestAudioThatIsLostOnEveryNodeIsReportedUntilItIsDeleted(t *testing.T) {
	simulate(t, func(w *world) {
		b := w.leave(1000, month)
		w.damage("a", b)
		w.damage("b", b)
		time.Sleep(7 * time.Hour)
		w.reports(api.VoicemailStorage{Copies: 2, Lost: 1})
		w.loggedOnce("of=" + user)
		w.discard(b)
		time.Sleep(time.Minute)
		w.reports(mirrored)
		w.haveAll("a", "b")
	})
}

func TestDeletedAndExpiredAudioGoesOnEveryCopy(t *testing.T) {
	simulate(t, func(w *world) {
		w.leave(10, 0)
		w.discard(w.leave(10, 0))
		w.haveAll("a", "b")
		expiring, deleted := w.leave(10, time.Hour), w.leave(10, month)
		w.powerOff("b")
		w.pair("a")
		w.discard(deleted)
		w.start("b")
		w.pair("a", "b")
		time.Sleep(59 * time.Minute)
		w.haveAll("a", "b")
		time.Sleep(time.Minute + syncAtMost)
		delete(w.audio, expiring)
		w.haveAll("a", "b")
	})
}

func TestAFullStoreCompletesAMessageAndBeginsNone(t *testing.T) {
	simulate(t, func(w *world) {
		s, first := w.active(), w.leave(limit-1, 0)
		w.want(s.Probe(w.Context()), nil)
		w.want(s.WriteBlob(w.Context(), "greeting", []byte("ab"), 0), kv.ErrFull)
		w.leave(1000, month)
		w.want(s.Probe(w.Context()), kv.ErrFull)
		w.discard(first)
		w.want(s.Probe(w.Context()), nil)
	})
}

func TestFilesThatARestoreHasLeftDoNotFillTheStore(t *testing.T) {
	simulate(t, func(w *world) {
		b := w.leave(limit, 0)
		w.powerOff("a")
		w.unrefer(b)
		w.want(w.records.Put(w.Context(), keyOf(b), kv.Record{Name: entryName}), nil)
		w.start("a")
		time.Sleep(2 * time.Second)
		w.leave(limit, 0)
		w.haveAll("a", "b")
	})
}

func TestAVerificationEndsWithAHoldersDisk(t *testing.T) {
	simulate(t, func(w *world) {
		w.leave(1000, month)
		if time.Sleep(time.Minute); !w.active().Verified(w.Context()) {
			w.Fatal("not verified")
		}
		w.powerOff("b")
		w.disks["b"].with(func() { clear(w.disks["b"].files) })
		if w.start("b"); w.active().Verified(w.Context()) {
			w.Error("verified with an empty disk")
		}
		if time.Sleep(2 * pollEvery); !w.active().Verified(w.Context()) {
			w.Error("not verified again")
		}
		w.haveAll("a", "b")
	})
}

func TestVerifiedCopiesAreIntact(t *testing.T) {
	simulate(t, func(w *world) {
		w.damage("a", w.leave(1000, month))
		w.damage("b", w.leave(1000, month))
		if w.powerOff("b"); w.active().Verified(w.Context()) {
			w.Error("verified without the standby")
		}
		if w.start("b"); !w.active().Verified(w.Context()) {
			w.Error("not verified")
		}
		w.haveAll("a", "b")
	})
}

func TestAudioNeverFillsADisk(t *testing.T) {
	simulate(t, func(w *world) {
		free := func(node string, mb uint64) {
			w.disks[node].with(func() { w.disks[node].usage = diskspace.Usage{Bytes: 20 << 30, FreeBytes: mb << 20} })
		}
		free("a", 500)
		w.want(w.active().Probe(w.Context()), kv.ErrDiskFull)
		if u := w.active().Usage(); !u.Full() || !u.ByDisk {
			w.Errorf("the use is %+v", u)
		}
		w.leave(1000, month) // it was being spoken
		w.haveAll("a", "b")
		free("a", 250)
		w.leave(1000, month)
		time.Sleep(time.Hour)
		w.playsAll()
		w.reports(api.VoicemailStorage{ByDisk: true, Copies: 1, Uncopied: 1, Error: "the disk of node a is full; free space in its data directory"})
		w.loggedOnce("is full")
		free("b", 250)
		w.want(w.active().WriteBlob(w.Context(), "x", []byte("ab"), month), kv.ErrDiskFull)
		free("a", 5000)
		time.Sleep(time.Minute)
		w.haveAll("a", "b")
		w.reports(mirrored)
	})
}

// FuzzAnswer shows that a request writes nothing but audio files, and those only in their folder.
func FuzzAnswer(f *testing.F) {
	for _, id := range []string{"a", "../a", "a/../../b", "", ".", "a\x00"} {
		for op := range locateOp + 2 {
			b := kv.Blob{ID: id, Size: 2}
			raw, _ := cbor.Marshal(request{Op: op, Blobs: []kv.Blob{b}, Data: seal(b, []byte("ab"))})
			f.Add(raw)
		}
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		root := t.TempDir()
		dir := filepath.Join(root, "data", Folder)
		_, _ = NewNode(Config{Dir: OpenDir(machine.Machine{}, dir), Log: slog.New(slog.DiscardHandler)}).Answer(t.Context(), raw)
		_ = filepath.WalkDir(root, func(path string, e os.DirEntry, _ error) error {
			if _, ok := parseName(e.Name()); !e.IsDir() && (!ok || filepath.Dir(path) != dir) {
				t.Errorf("%s was written", path)
			}
			return nil
		})
	})
}
