package p2p

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/media/mediaserver/kv"
)

func TestAPNOfTheLastReleaseIsAskedByOperations(t *testing.T) {
	c := Client{Dir: newDir(t)}
	l, err := admin.ListenPrivate(c.Socket())
	must(t, err)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { // it refuses each operation with the body that it got
		ended <- admin.Serve(ctx, l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/" {
				admin.Handler(nil).ServeHTTP(w, r)
				return
			}
			body, _ := io.ReadAll(r.Body)
			http.Error(w, "got "+string(body), http.StatusConflict)
		}), slog.New(slog.DiscardHandler))
	}()
	defer func() { stop(); must(t, <-ended) }()

	failure := func(_ any, err error) error { return err }
	blob := kv.Blob{ID: "a", Size: 1}
	for want, got := range map[string]error{
		`{"op":"domain"}`:                               failure(c.Domain(ctx)),
		`{"op":"token"}`:                                failure(c.Token(ctx)),
		`{"op":"trust"}`:                                failure(c.Trust(ctx)),
		`{"op":"list"}`:                                 failure(c.Subscribers(ctx)),
		`{"op":"forget","pn":"p"}`:                      c.Forget(ctx, "p"),
		`{"op":"add","password":"p","user":"u"}`:        failure(c.SetPassword(ctx, "u", "p")),
		`{"force":true,"op":"remove","user":"u"}`:       failure(c.Remove(ctx, "u", true)),
		`{"key":"k","op":"get"}`:                        failure(c.Get(ctx, "k")),
		`{"op":"probe","store":{}}`:                     c.Probe(ctx),
		`{"op":"keys","store":{"after":"k","limit":2}}`: failure(c.Keys(ctx, "k", 2)),

		`{"key":"k","op":"put","records":[{"Name":"n","Value":null,"TTL":0}]}`: c.Put(ctx, "k", kv.Record{Name: "n"}),
		`{"op":"read-audio","store":{"blob":{"id":"a","size":1}}}`:             failure(c.ReadBlob(ctx, blob)),
		`{"op":"delete-audio","store":{"blob":{"id":"a","size":1}}}`:           c.DeleteBlob(ctx, blob),
		`{"op":"change-trust","trust":{"op":"finish-ca"}}`:                     failure(c.ChangeTrust(ctx, api.RingTrustChange{Op: api.FinishCAOp})),

		`{"op":"write-audio","store":{"blob":{"id":"a","size":0},"audio":"AQ==","ttl":1000}}`: c.WriteBlob(ctx, "a", []byte{1}, time.Microsecond),
	} {
		if got == nil || got.Error() != "got "+want {
			t.Errorf("%v, want %s", got, want)
		}
	}
	if err := c.WriteBlob(ctx, "a", make([]byte, 1<<20), 0); !strings.HasPrefix(fmt.Sprint(err), `got {"op":"write-audio"`) {
		t.Errorf("a large file: %.100v", err)
	}
}
