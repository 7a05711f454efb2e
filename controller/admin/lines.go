package admin

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"

	"bellwether/controller/api"
)

// readWithin is how long a reader may take for a line, or for a piece of an answer
// that it gets as a whole and that is in memory until then.
const (
	readWithin = 10 * time.Second
	piece      = 64 << 10 // bytes
)

// prompt is an answer to somebody who has to go on reading.
type prompt struct{ http.ResponseWriter }

func (p prompt) Write(b []byte) (n int, err error) {
	for part := range slices.Chunk(b, piece) {
		if err := hurry(p.ResponseWriter); err != nil {
			return n, err
		}
		m, err := p.ResponseWriter.Write(part)
		if n += m; err != nil {
			return n, err
		}
	}
	return n, nil
}

// hurry lets what is written next take readWithin. Without deadlines, as with a
// recorder in a test, a slow reader just waits.
func hurry(w http.ResponseWriter) error {
	err := http.NewResponseController(w).SetWriteDeadline(time.Now().Add(readWithin))
	if errors.Is(err, http.ErrNotSupported) {
		return nil
	}
	return err
}

// lines is an answer of JSON lines, each of which is sent at once.
type lines struct {
	w     http.ResponseWriter
	begun bool
}

func (l *lines) send(v any) error {
	if !l.begun {
		l.w.Header().Set("Content-Type", "application/x-ndjson")
		l.begun = true
	}
	if err := hurry(l.w); err != nil {
		return err
	}
	if err := json.NewEncoder(l.w).Encode(v); err != nil {
		return err
	}
	return http.NewResponseController(l.w).Flush()
}

// runPlan answers with a line for each step as it begins and ends, and one for the
// result. What fails before the first step is an answer like any other.
func runPlan(src PlanSource, w http.ResponseWriter, r *http.Request) {
	var run api.PlanRun
	_, err := received(func(r *http.Request, q api.PlanRun) (any, error) {
		run = q
		return nil, permit(r, planNeed(q.Request.Kind))
	})(r)
	if err != nil {
		fail(w, err)
		return
	}
	out := lines{w: w}
	res, err := src.RunPlan(r.Context(), run, func(p api.PlanProgress) {
		_ = out.send(api.PlanLine{Progress: &p}) // the plan goes on without whoever asked
	})
	switch {
	case err == nil:
		_ = out.send(api.PlanLine{Result: &res})
	case out.begun:
		_ = out.send(api.PlanLine{Failed: told(err)})
	default:
		fail(w, err)
	}
}
