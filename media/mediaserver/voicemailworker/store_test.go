package voicemailworker

import (
	"errors"
	"reflect"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/transaction"
	"bellwether/ha"
	"bellwether/media/mediaserver/kv"
)

const user = "sip:1001@example.org"

// gated is an ha.Store whose records are durable when the test says so.
type gated struct {
	ha.Store
	mu      sync.Mutex
	durable []func(error)
}

func (g *gated) Share(group uint32, key string, value []byte, expires time.Time, durable func(error)) {
	g.Store.Share(group, key, value, expires, nil)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.durable = append(g.durable, durable)
}

func newEnv(t *testing.T) role.Env {
	records := ha.Memory()
	t.Cleanup(func() { _ = records.Close() })
	return role.Env{Group: state.Group{ID: 7}, Store: records, Do: func(_ string, fn func(*transaction.Layer, error)) { fn(nil, nil) }}
}

func put(t *testing.T, s *store, key string, want error, records ...kv.Record) {
	t.Helper()
	if err := s.Put(t.Context(), key, records...); !errors.Is(err, want) {
		t.Fatalf("put %s: %v, want %v", key, err, want)
	}
}

func TestASuccessorHasTheRecordsThatHaveNotExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env := newEnv(t)
		s := loadStore(env, 100)
		put(t, s, user, nil, kv.Record{Name: "a", Value: []byte("1")}, kv.Record{Name: "b", Value: []byte("2"), TTL: time.Hour},
			kv.Record{Name: "c", Value: []byte("3"), TTL: time.Minute}, kv.Record{Name: "d", Value: []byte("4")})
		put(t, s, user, nil, kv.Record{Name: "d"})
		time.Sleep(time.Minute)
		want := []kv.Record{{Name: "a", Value: []byte("1")}, {Name: "b", Value: []byte("2"), TTL: 59 * time.Minute}}
		for name, s := range map[string]*store{"the server": s, "its successor": loadStore(env, 100)} {
			if got, err := s.Get(t.Context(), user); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s has %v, %v, want %v", name, got, err, want)
			}
		}
	})
}

func TestOnlyChunksCountAsAudioInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env := newEnv(t)
		audio := func(size int) kv.Record { return kv.Record{Name: "0", Value: make([]byte, size), TTL: time.Hour} }
		put(t, loadStore(env, 100), "audio/x/a", nil, audio(100))
		s := loadStore(env, 100)
		holds := func(want int64) {
			t.Helper()
			if got := s.InMemory(); got != want {
				t.Errorf("got %d bytes in memory, want %d", got, want)
			}
		}
		holds(100)
		put(t, s, user, nil, audio(1000))
		put(t, s, "audio/x/a", nil, audio(60))
		put(t, s, "audio/x/b", nil, audio(40))
		put(t, s, "audio/x/b", nil, kv.Record{Name: "0"})
		holds(60)
		time.Sleep(time.Hour)
		s.dropExpired()
		holds(0)
		put(t, s, user, ha.ErrTooLarge, audio(kv.MaxValue+1))
	})
}

func TestPutWaitsUntilEveryRecordIsDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env := newEnv(t)
		records := &gated{Store: env.Store}
		env.Store = records
		result := make(chan error, 1)
		go func() {
			result <- loadStore(env, 100).Put(t.Context(), user, kv.Record{Name: "a", Value: []byte{1}}, kv.Record{Name: "b", Value: []byte{2}})
		}()
		synctest.Wait()
		records.durable[0](nil)
		if synctest.Wait(); len(result) > 0 {
			t.Fatal("Put has returned before its second record was durable")
		}
		records.durable[1](ha.ErrNotServing)
		if err := <-result; !errors.Is(err, ha.ErrNotServing) {
			t.Errorf("Put = %v, want the store's error", err)
		}
	})
}
