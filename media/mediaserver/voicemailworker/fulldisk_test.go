package voicemailworker

import (
	"errors"
	"testing"
	"time"

	"bellwether/ha"
	"bellwether/media/mediaserver/kv"
)

type fillable struct {
	ha.Store
	full bool
}

func (f *fillable) DiskFull() bool { return f.full }

func TestAFullDiskCompletesAMessageAndBeginsNone(t *testing.T) {
	env := newEnv(t)
	disk := &fillable{Store: env.Store}
	env.Store = disk
	s := loadStore(env, 100)
	begun := kv.NewUpload(s, time.Hour)
	err := begun.Probe(t.Context())
	disk.full = true
	blob, finishing := begun.Finish(t.Context(), []byte("spoken"))
	audio, reading := blob.Read(t.Context(), s)
	if err := errors.Join(err, finishing, reading); err != nil || string(audio) != "spoken" {
		t.Errorf("the message under way is %q, %v", audio, err)
	}
	if err := kv.NewUpload(s, time.Hour).Probe(t.Context()); !errors.Is(err, kv.ErrDiskFull) {
		t.Errorf("a new message: %v", err)
	}
	if put(t, s, user, kv.ErrDiskFull, kv.Record{Name: "pin", Value: []byte("1")}); len(s.records(user)) > 0 {
		t.Error("the refused change has taken effect")
	}
}
