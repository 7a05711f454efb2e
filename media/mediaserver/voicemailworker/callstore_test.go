package voicemailworker

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// newGuest returns the store of the calls at another node, whose every request arrives twice.
func newGuest(holder *directory) *callStore {
	t, node := holder.t, role.Node{Name: "n1", Log: holder.env.Log, State: holder.State}
	files := newFiles(node, t.TempDir())
	holder.store.useFiles(t.Context(), files)
	twice := func(request []byte, answer func([]byte) ([]byte, error)) ([]byte, error) {
		_, _ = answer(request)
		reply, err := answer(request)
		if size := max(len(request), len(reply)); size > 65<<10 {
			t.Errorf("SIP waits behind %d bytes", size)
		}
		return reply, err
	}
	node.Name, node.Ask = "n2", func(ctx context.Context, _ string, request []byte) ([]byte, error) {
		return twice(request, func(q []byte) ([]byte, error) { return files.Answer(ctx, q) })
	}
	env := holder.env
	env.Group = state.Group{ID: env.Group.ID + 1}
	env.Query = func(_ context.Context, _ state.GroupID, query []byte) ([]byte, error) {
		return twice(query, func(q []byte) ([]byte, error) { return holder.Queries().Respond(context.Background(), q) })
	}
	return newCallStore(&group{env: env, store: loadStore(env, 0), ctx: t.Context()}, newFiles(node, t.TempDir()))
}

func TestCallsAtAnotherNodeUseTheOneStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, d := t.Context(), newDirectory(t, state.Command{Init: &state.Init{ClusterID: "test", Name: "test", Secret: make([]byte, 32)}}, upgrade, local("first", user))
		s := newGuest(d)
		d.ask(api.SetMailbox, user)
		open := func(store kv.Store) *voicemail.Mailbox {
			b, err := voicemail.Open(ctx, store, user)
			d.check(err)
			return b
		}

		audio := bytes.Repeat([]byte("greeting"), 30_000)
		d.check(open(s).Apply(ctx, voicemail.Change{Greeting: audio, PIN: "4711"}))
		greeting := open(d.store).Greeting
		for _, store := range []kv.Store{s, d.store} {
			if got, err := greeting.Read(ctx, store); !bytes.Equal(got, audio) || !open(store).HasPIN() {
				t.Errorf("%T has a greeting of %d bytes, %v", store, len(got), err)
			}
		}
		d.check(open(s).Apply(ctx, voicemail.Change{StockGreeting: true}))
		if _, err := greeting.Read(ctx, s); !errors.Is(err, kv.ErrIncomplete) {
			t.Errorf("a deleted greeting is read with %v", err)
		}

		d.check(s.Probe(ctx))
		d.check(s.WriteBlob(ctx, "message", make([]byte, d.store.maxAudio), time.Hour))
		for _, err := range []error{s.Probe(ctx), open(s).Apply(ctx, voicemail.Change{Greeting: audio})} {
			if err == nil || !strings.Contains(err.Error(), kv.ErrFull.Error()) {
				t.Errorf("a full store says %v", err)
			}
		}

		d.apply(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "first"}}, local("second", user))
		if open(s).Enabled {
			t.Error("the next holder of the number reaches the mailbox")
		}
	})
}
