package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"bellwether/controller/api"
)

const (
	maxBody     = 64 << 10
	maxWatchers = 64
)

// Handler serves the API from src, and more routes of NewRoute.
func Handler(src Source, more ...Route) http.Handler {
	h := &handler{src: src, mux: http.NewServeMux(), needs: map[string]api.Role{}, watchers: make(chan struct{}, maxWatchers)}
	for _, s := range append(h.sections(), Section{Routes: more}) {
		for _, r := range s.Routes {
			if h.needs[r.Pattern()] = r.Role; r.stream != nil {
				h.mux.Handle(r.Pattern(), r.stream)
			} else {
				h.answer(r.Pattern(), h.warningOfDeadEnds(r))
			}
		}
	}
	return h
}

type handler struct {
	src        Source
	mux        *http.ServeMux
	needs      map[string]api.Role // by pattern
	watchers   chan struct{}       // holds one token for each watch
	userChange sync.Mutex          // from the trial of a single user's merge to its end
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// The answer before this one on the connection may have left its deadline.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	_, pattern := h.mux.Handler(r)
	need, ok := h.needs[pattern]
	if !ok {
		fail(w, api.Errorf(api.Unsupported, "the API has no %s %q", r.Method, r.URL.Path).Advise("check that client and node run the same version"))
		return
	}
	r, err := admit(r, need)
	if err != nil {
		fail(w, err)
		return
	}
	h.mux.ServeHTTP(w, r)
}

// answer serves what f returns.
func (h *handler) answer(pattern string, f func(*http.Request) (any, error)) {
	h.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		v, err := f(r)
		if err != nil {
			fail(w, err)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(prompt{w}).Encode(v) // a client that went away needs no answer
	})
}

// listed makes an empty list [] in JSON, not null.
func listed[T any](list []T, err error) (any, error) { return notNil(list), err }

func notNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// named passes a query value that must not be empty.
func named(key string, f func(*http.Request, string) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		v := r.URL.Query().Get(key)
		if v == "" {
			return nil, api.Errorf(api.Invalid, "%s has no %s", r.URL.Path, key).Advise("give it as ?" + key + "=")
		}
		return f(r, v)
	}
}

// timed is a time of the query; zero: it has none.
func (h *handler) profile(r *http.Request) (any, error) {
	v := r.URL.Query()
	q := api.ProfileQuery{Process: v.Get("process"), Kind: v.Get("kind")}
	q.For, _ = time.ParseDuration(v.Get("for"))
	if err := q.Check(); err != nil {
		return nil, err
	}
	return h.src.Profile(r.Context(), q)
}

func timed(r *http.Request, key string) (time.Time, error) {
	s := r.URL.Query().Get(key)
	if s == "" {
		return time.Time{}, nil
	}
	t, err := time.Parse(time.RFC3339, s)
	if err != nil {
		return t, api.Errorf(api.Invalid, "%s is %q", key, s).Advise("write a time such as 2026-11-30T12:00:00Z")
	}
	return t, nil
}

func endTrial(src TrialSource, r *http.Request, name string, confirm bool) (any, error) {
	until, err := timed(r, "until")
	if err != nil {
		return nil, err
	}
	return src.EndTrial(r.Context(), name, until, confirm)
}

// received passes a body that holds one T.
func received[T any](f func(*http.Request, T) (any, error)) func(*http.Request) (any, error) {
	return receivedUpTo(maxBody, f)
}

// receivedUpTo is received for a body of at most limit bytes.
func receivedUpTo[T any](limit int64, f func(*http.Request, T) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		var v T
		dec := decoder(r, limit)
		if err := dec.Decode(&v); err != nil {
			return nil, malformed(err)
		}
		if _, err := dec.Token(); !errors.Is(err, io.EOF) {
			return nil, malformed(errors.New("unexpected data after the request"))
		}
		return f(r, v)
	}
}

// paged passes where a page begins and how much it may hold.
func paged(f func(r *http.Request, after string, limit int) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		limit := api.PageDefault
		if s := r.URL.Query().Get("limit"); s != "" {
			n, err := strconv.Atoi(s)
			if err != nil || n < 1 || n > api.MaxPage {
				return nil, api.Errorf(api.Invalid, "the limit %q is out of range", s).Advise(fmt.Sprintf("write a number from 1 to %d", api.MaxPage))
			}
			limit = n
		}
		return f(r, r.URL.Query().Get("after"), limit)
	}
}

func (h *handler) addSubscriber(r *http.Request, impi string) (any, error) {
	replace := false
	if s := r.URL.Query().Get("replace"); s != "" {
		var err error
		if replace, err = strconv.ParseBool(s); err != nil {
			return nil, api.Errorf(api.Invalid, "replace is %q", s).Advise("write true or false")
		}
	}
	var s api.NewSubscriber
	dec := decoder(r, maxBody)
	if err := dec.Decode(&s); err != nil {
		return nil, malformed(err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, malformed(errors.New("unexpected data after the subscriber"))
	}
	if s.IMPI != impi {
		return nil, api.Errorf(api.Invalid, "the body names %q, but the URL names %q", s.IMPI, impi).Advise("write the same IMPI in both")
	}
	if err := s.Check(); err != nil {
		return nil, err
	}
	result := api.SubscriberResult{Warnings: h.clashTexts(r.Context(), s)}
	if replace {
		result.Warnings = append(result.Warnings, h.forwardingTexts(r.Context(), s)...)
	}
	return result, h.src.AddSubscriber(r.Context(), s, replace)
}

func (h *handler) set(r *http.Request, s api.Setting) (any, error) {
	if w := s.ConfirmWithin; w != 0 && (w < api.MinConfirm || w > api.MaxConfirm) {
		return nil, api.Errorf(api.Invalid, "a confirmation timeout of %d seconds is out of range", w).
			Advise(fmt.Sprintf("write %d to %d, or none", api.MinConfirm, api.MaxConfirm))
	}
	return h.src.Set(r.Context(), s.Name, s.Value, s.Was, time.Duration(s.ConfirmWithin)*time.Second)
}

func (h *handler) importSubscribers(r *http.Request) (any, error) {
	var all []api.NewSubscriber
	first := map[string]int{} // line of each IMPI and identity
	dec := decoder(r, api.MaxImportBytes)
	for {
		s := api.NewSubscriber{Line: len(all) + 1}
		err := dec.Decode(&s)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, malformed(err)
		}
		if len(all) == api.MaxImport {
			return nil, api.Errorf(api.TooLarge, "there are more than %d subscribers", api.MaxImport).Advise("import them in parts")
		}
		s.Keep = false // a file of secrets that are stored already would be one without
		if err := s.Check(); err != nil {
			return nil, atLine(s.Line, err)
		}
		for _, name := range names(s) {
			if line, twice := first[name]; twice {
				return nil, api.Errorf(api.Invalid, "%s is on line %d already", name, line).Advise("give it once").OnLine(s.Line)
			}
			first[name] = s.Line
		}
		all = append(all, s)
	}
	clashes := h.clashTexts(r.Context(), all...)
	result, err := h.src.ImportSubscribers(r.Context(), all)
	result.Warning = strings.Join(clashes, "\n")
	return result, err
}

// names are what may not come twice in one import.
func names(s api.NewSubscriber) []string {
	all := []string{"IMPI " + s.IMPI}
	for _, id := range s.Identities {
		all = append(all, id.URI)
	}
	return all
}

// atLine says in which line of the import an error is.
func atLine(line int, err error) error {
	var e *api.Error
	if !errors.As(err, &e) {
		return fmt.Errorf("line %d: %w", line, err)
	}
	return e.OnLine(line)
}

func (h *handler) exportSubscribers(w http.ResponseWriter, r *http.Request) {
	all, err := h.src.ExportSubscribers(r.Context())
	if err != nil {
		fail(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	enc := json.NewEncoder(w)
	for s := range all {
		if enc.Encode(s) != nil {
			return // the client went away
		}
	}
}

func (h *handler) watch(w http.ResponseWriter, r *http.Request) {
	select {
	case h.watchers <- struct{}{}:
		defer func() { <-h.watchers }()
	default:
		fail(w, api.Errorf(api.Unavailable, "too many watches: %d are running", maxWatchers).Advise("close one of them"))
		return
	}
	out := lines{w: w}
	err := h.src.Watch(r.Context(), func(e api.Event) error { return out.send(e) })
	switch {
	case err == nil || r.Context().Err() != nil:
	case !out.begun:
		fail(w, err)
	default:
		panic(http.ErrAbortHandler) // the only way to tell the client that the stream is not complete
	}
}

func decoder(r *http.Request, limit int64) *json.Decoder {
	dec := json.NewDecoder(http.MaxBytesReader(nil, r.Body, limit))
	dec.DisallowUnknownFields()
	return dec
}

func malformed(err error) error {
	var large *http.MaxBytesError
	if errors.As(err, &large) {
		return api.Errorf(api.TooLarge, "the request has more than %d bytes", large.Limit).Advise("send it in parts")
	}
	// The decoder names offsets, fields and types, never the values of strings.
	return api.Errorf(api.Invalid, "the request is malformed: %v", err).Advise("check that client and node run the same version")
}

var statuses = map[api.Code]int{
	api.NotFound:    http.StatusNotFound,
	api.Forbidden:   http.StatusForbidden,
	api.Unsupported: http.StatusNotFound,
	api.Invalid:     http.StatusBadRequest,
	api.Conflict:    http.StatusConflict,
	api.TooLarge:    http.StatusRequestEntityTooLarge,
	api.NoLeader:    http.StatusServiceUnavailable,
	api.Unavailable: http.StatusServiceUnavailable,
	api.Internal:    http.StatusInternalServerError,
}

// told is an error as the API answers it.
func told(err error) *api.Error {
	var e *api.Error
	switch {
	case errors.As(err, &e):
		return e
	case errors.Is(err, context.DeadlineExceeded):
		return api.Errorf(api.Unavailable, "the cluster did not answer in time").Advise("try again, and check bellwether status")
	}
	return api.Errorf(api.Internal, "%v", err)
}

func fail(w http.ResponseWriter, err error) {
	e := told(err)
	status, known := statuses[e.Code]
	if !known {
		status = http.StatusInternalServerError
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(e) // a client that went away needs no answer
}
