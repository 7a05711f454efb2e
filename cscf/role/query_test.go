package role

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/ha"
)

func TestAskRepeatsOnlyWhatIsSafe(t *testing.T) {
	const untilDeadline = int(time.Second / retryPause)
	failure, change, read := errors.New("failure"), Query[int, int]{}, Query[int, int]{Idempotent: true}
	for _, tt := range []struct {
		name     string
		ask      Asker[int, int]
		query    Query[int, int]
		err      error
		attempts int
	}{
		{"a change that did not run is repeated", Ask[int, int], change, DeliveryError{Err: failure}, untilDeadline},
		{"a change that may have run is not", Ask[int, int], change, DeliveryError{failure, true}, 1},
		{"nor is a change whose role was deposed", Ask[int, int], change, ErrNotServing, 1},
		{"a read that may have run is repeated", Ask[int, int], read, DeliveryError{failure, true}, untilDeadline},
		{"so is a read whose store was deposed", Ask[int, int], read, fmt.Errorf("get: %w", ha.ErrNotServing), untilDeadline},
		{"an error of the role is final", Ask[int, int], read, failure, 1},
		{"MaxWait ends the retries", Ask[int, int], Query[int, int]{MaxWait: 2 * retryPause}, DeliveryError{Err: failure}, 3},
		{"a poll does not wait", AskOnce[int, int], read, DeliveryError{Err: failure}, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second-time.Millisecond)
			defer cancel()
			attempts := 0
			_, err := tt.ask(ctx, func(context.Context, []byte) ([]byte, error) {
				attempts++
				return nil, tt.err
			}, tt.query, 0)
			if attempts != tt.attempts || !errors.Is(err, tt.err) {
				t.Errorf("%s: got %v after %d attempts, want %v after %d", tt.name, err, attempts, tt.err, tt.attempts)
			}
		})
	}
}

func echo[T any](name string, e Encoding) Handler {
	return Handle(Query[T, T]{Name: name, Encoding: e}, func(_ context.Context, v T) (T, error) { return v, nil })
}

var echoes = Handlers{echo[int]("a", CBOR), echo[int]("a b", JSON), echo[int]("c", JSONMember), echo[struct{ X, Y string }]("d", Words)}

func TestAQueryReachesTheHandlerOfItsName(t *testing.T) {
	for query, want := range map[string]string{
		"a \x07": "\x07", "a b 7": "7", `{"c":7}`: "7", "d 1 2 3": `{"X":"1","Y":"2 3"}`, "d 1": `{"X":"1","Y":""}`,
		"": "", "e 7": "", "a ": "", "a b x": "", `{"c":}`: "",
	} {
		if got, err := echoes.Respond(t.Context(), []byte(query)); string(got) != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", query, got, err, want)
		}
	}
}

func FuzzRespond(f *testing.F) {
	f.Add([]byte("d 1 2"))
	f.Add([]byte(`{"c":`))
	f.Fuzz(func(t *testing.T, query []byte) { _, _ = echoes.Respond(t.Context(), query) })
}
