package voicemail

import (
	"errors"
	"testing"
	"time"

	"bellwether/media/mediaserver/kv/kvtest"
)

func TestACallThatOutlastsItsMailboxLeavesTheNextOneAlone(t *testing.T) {
	ctx, store := t.Context(), &kvtest.Store{}
	open := func(key string) *Mailbox {
		b, err := Open(ctx, store, key)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	made, ofCall := open(user).Apply(ctx, Change{}), open(user)
	if err := errors.Join(made, open(user).SetAside(ctx), open(user).Apply(ctx, Change{}), ofCall.put(ctx, record(messagePrefix+"m", Message{}, time.Hour))); err != nil {
		t.Fatal(err)
	}
	if err := ofCall.Apply(ctx, Change{PIN: "4711"}); !errors.Is(err, ErrRemoved) {
		t.Errorf("a new PIN got %v", err)
	}
	if next, last := open(user), open(ofCall.asideKey()); len(next.Messages) > 0 || next.HasPIN() || len(last.Messages) != 1 {
		t.Errorf("the next holder has %+v, the last one %+v", next, last)
	}
}
