package admin

import (
	"errors"
	"io"
	"net/http"
	"strconv"

	"bellwether/controller/api"
)

// mergeSubscribers answers with lines of progress and one for the result. A failure
// before the first line is an answer like any other.
func (h *handler) mergeSubscribers(w http.ResponseWriter, r *http.Request) {
	dryRun, err := strconv.ParseBool(r.URL.Query().Get("dry_run"))
	if err != nil && r.URL.Query().Has("dry_run") {
		fail(w, api.Errorf(api.Invalid, "dry_run is %q", r.URL.Query().Get("dry_run")).Advise("write true or false"))
		return
	}
	all, err := readUpdates(r)
	if err != nil {
		fail(w, err)
		return
	}
	// A failed write needs no handling: a client that has gone cancels the context.
	out, clashes := lines{w: w}, h.clashes(r.Context(), all...)
	res, err := h.src.MergeSubscribers(r.Context(), all, dryRun, func(p api.MergeProgress) { _ = out.send(api.MergeLine{Progress: &p}) })
	switch {
	case err == nil:
		res.Warnings = res.Warnings.With(clashes)
		_ = out.send(api.MergeLine{Result: &res})
	case out.begun:
		_ = out.send(api.MergeLine{Failed: told(err)})
	default:
		fail(w, err)
	}
}

func readUpdates(r *http.Request) ([]api.SubscriberUpdate, error) {
	var all []api.SubscriberUpdate
	identities := 0
	for dec := decoder(r, api.MaxMergeBytes); ; {
		var u api.SubscriberUpdate
		u.Line = len(all) + 1
		if err := dec.Decode(&u); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, malformed(err)
		}
		if identities += len(u.Identities) + len(u.Numbers); len(all) == api.MaxImport || identities > api.MaxImportIdentities {
			return nil, api.Errorf(api.TooLarge, "there are more than %d subscribers or %d identities", api.MaxImport, api.MaxImportIdentities).
				Advise("import them in parts")
		}
		if err := u.Check(); err != nil {
			return nil, atLine(u.Line, err)
		}
		all = append(all, u)
	}
}
