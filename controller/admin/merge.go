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
// The new users of an import get their secrets last, so one that is cut off leaves no account without
// its restrictions, and the next import still takes those users for new.
func (h *handler) merge(ctx context.Context, all []api.SubscriberUpdate, dryRun bool, progress func(api.MergeProgress)) (api.MergeResult, error) {
	single := len(all) == 1 && all[0].Intent != ""
	if single && !dryRun {
		h.userChange.Lock()
		defer h.userChange.Unlock()
		if _, err := h.merge(ctx, all, true, func(api.MergeProgress) {}); err != nil {
			return api.MergeResult{}, err
		}
	}
	for i := range all {
		details := all[i].Details
		details.Site = ""
		all[i].Staged = !single && !details.IsZero()
		all[i].Imported = all[i].Intent == ""
	}
	res, err := h.src.MergeSubscribers(ctx, all, dryRun, progress)
	removed := setOf(res.Removed)
	all = slices.DeleteFunc(all, func(u api.SubscriberUpdate) bool { return u.Disabled || removed[u.IMPI] })
	if err != nil || !single && !slices.ContainsFunc(all, func(u api.SubscriberUpdate) bool { return !u.Details.IsZero() }) {
		return res, err
	}
	staged := setOf(res.Staged)
	for i := range all {
		all[i].Staged = staged[all[i].IMPI]
		if all[i].Staged {
			all[i].Overwrite = []string{api.OverwriteAll}
		}
	}
	details, err := h.src.MergeDetails(ctx, all, dryRun)
	if err == nil && !dryRun {
		for _, impi := range details.Incomplete {
			delete(staged, impi)
		}
		err = h.storeSecrets(ctx, all, staged)
	}
	switch {
	case err == nil:
		return withDetails(res, details), nil
	case dryRun:
		return res, err
	case single:
		return res, api.Errorf(api.Code(api.Stopped), "%s is stored, but not all of its details: %v", all[0].IMPI, told(err)).
			Advise("repeating the command completes it")
	}
	return res, api.Errorf(api.Code(api.Stopped), "the import of the details stopped, and new users who have some cannot register yet: %s", told(err).Message).
		Advise("import the same file again")
}

// storeSecrets ends the staging of some users.
func (h *handler) storeSecrets(ctx context.Context, all []api.SubscriberUpdate, staged map[string]bool) error {
	if len(staged) == 0 {
		return nil
	}
	secrets := make([]api.SubscriberUpdate, 0, len(staged))
	for _, u := range all {
		if staged[u.IMPI] {
			u.UpdateOptions = api.UpdateOptions{Numbers: u.Numbers}
			secrets = append(secrets, u)
		}
	}
	_, err := h.src.MergeSubscribers(ctx, secrets, false, func(api.MergeProgress) {})
	return err
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// withDetails returns both results as one, with one change for each line.
func withDetails(res, details api.MergeResult) api.MergeResult {
	res.Details, res.AddedWorkers, res.Warnings = details.Details, details.AddedWorkers, res.Warnings.With(details.Warnings)
	res.Kept = append(res.Kept, details.Kept...)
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
