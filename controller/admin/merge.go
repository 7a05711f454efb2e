package admin

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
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
	cutOff := h.src.Numbers().BeginChange(r.Context(), false)
	res, err := h.merge(r.Context(), all, dryRun, func(p api.MergeProgress) { _ = out.send(api.MergeLine{Progress: &p}) })
	switch {
	case err == nil:
		res.Warnings = res.Warnings.With(clashes).With(cutOff().ImportWarnings())
		_ = out.send(api.MergeLine{Result: &res})
	case out.begun:
		_ = out.send(api.MergeLine{Failed: told(err)})
	default:
		fail(w, err)
	}
}

// merge stores the subscribers and then their details. An update with an intent is tried first as a whole.
func (h *handler) merge(ctx context.Context, all []api.SubscriberUpdate, dryRun bool, progress func(api.MergeProgress)) (api.MergeResult, error) {
	single := len(all) == 1 && all[0].Intent != ""
	if single && !dryRun {
		h.userChange.Lock()
		defer h.userChange.Unlock()
		if _, err := h.merge(ctx, all, true, func(api.MergeProgress) {}); err != nil {
			return api.MergeResult{}, err
		}
	}
	res, err := h.src.MergeSubscribers(ctx, all, dryRun, progress)
	if err != nil || !single && !slices.ContainsFunc(all, func(u api.SubscriberUpdate) bool { return !u.Details.IsZero() }) {
		return res, err
	}
	details, err := h.src.MergeDetails(ctx, all, dryRun)
	switch {
	case err == nil:
		return withDetails(res, details), nil
	case dryRun:
		return res, err
	case single:
		return res, api.Errorf(api.Code(api.Stopped), "%s is stored, but not all of its details: %v", all[0].IMPI, told(err)).
			Advise("repeating the command completes it")
	}
	return res, api.Errorf(api.Code(api.Stopped), "the subscribers are stored, but the import of their details stopped: %s", told(err).Message).
		Advise("import the same file again")
}

// withDetails returns both results as one, with one change for each line.
func withDetails(res, details api.MergeResult) api.MergeResult {
	res.Details, res.AddedWorkers, res.Warnings = details.Details, details.AddedWorkers, res.Warnings.With(details.Warnings)
	for _, d := range details.Changes {
		if i := slices.IndexFunc(res.Changes, func(c api.MergeChange) bool { return c.Line == d.Line }); i >= 0 {
			res.Changes[i].What += "; " + d.What
		} else if len(res.Changes) < api.MaxMergeChanges {
			res.Changes = append(res.Changes, d)
		}
	}
	slices.SortStableFunc(res.Changes, func(a, b api.MergeChange) int { return a.Line - b.Line })
	return res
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
		if len(all) > 0 && all[0].Intent+u.Intent != "" {
			return nil, api.Errorf(api.Invalid, "an update with an intent is not the only one").Advise("send it alone, or leave the intent out")
		}
		if u.Intent != "" {
			u.Line = 0
		}
		if err := u.Check(); err != nil {
			return nil, atLine(u.Line, err)
		}
		all = append(all, u)
	}
}
