package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Limits of a merge, beside MaxImport subscribers. A file within MaxImportBytes,
// MaxImport and MaxImportIdentities makes a request within MaxMergeBytes.
const (
	MaxImportIdentities = 1_000_000
	MaxMergeBytes       = 384 << 20 // of JSON
	MaxMergeChanges     = 1000      // that a dry run lists
)

// SubscriberUpdate is what a row of a file says of a subscriber. What is empty
// stays as it is stored: the name, the realm, the identities, the password, the keys of the
// USIM and their AMF. A new subscriber gets the realm of its IMPI, the identity
// sip:IMPI and DefaultAMF. Keep and Was have no effect.
type SubscriberUpdate struct {
	NewSubscriber
	UpdateOptions
}

// UpdateOptions is what a SubscriberUpdate has beyond a NewSubscriber.
type UpdateOptions struct {
	// Numbers are tel URIs to add to the first registration set.
	Numbers []string `json:"numbers,omitempty"`
	// KeepHashes says that the hashes may be only some of a password's. If one of them
	// is stored already, the password is the same, and its other hashes stay.
	KeepHashes bool `json:"keep_hashes,omitempty"`
	// Details are stored after the subscriber.
	Details UserDetails `json:"details,omitzero"`
	Intent  Intent      `json:"intent,omitempty"` // "": the row of an import
	// Overwrite names the ImportSettings that the row of an import replaces for an existing user.
	Overwrite []string `json:"overwrite,omitempty"`
	// Disabled ends the access of a user who exists, and adds none. Only the IMPI counts beside it.
	Disabled bool `json:"disabled,omitempty"`
	// Enabled lets the SIM of a disabled user work again. A secret does that without it.
	Enabled bool `json:"enabled,omitempty"`
	// Fingerprints are those of the password's hashes for an algorithm that is not to be stored: the first
	// 8 hex digits of the SHA-256 of each. By them the node knows a password that it has with that algorithm.
	Fingerprints []string `json:"fingerprints,omitempty"`
	// GuessedClass says that the class stands in for a cell that cannot be read, so it restricts no existing user.
	GuessedClass bool `json:"guessed_class,omitempty"`
	// BarredEmail are the addresses that may get no recordings. A stored mailbox loses them.
	BarredEmail []string `json:"barred_email,omitempty"`
	// Imported marks the row of an import, which may be older than what is stored.
	Imported bool `json:"-"`
	// Staged has the node store a new user with PendingCredentials in place of the secrets.
	Staged bool `json:"-"`
}

// DefaultAMF has the separation bit set (TS 33.102 Annex H).
const DefaultAMF = "8000"

// Check reports the first thing that makes u unfit to be merged, whatever is stored.
func (u SubscriberUpdate) Check() error {
	for _, number := range u.Numbers {
		if err := (Identity{URI: number}).check(); err != nil {
			return err
		}
	}
	if err := checkOverwrite(u.Overwrite); err != nil {
		return err
	}
	if len(u.Numbers) > maxIdentities {
		return Errorf(Invalid, "there are %d numbers", len(u.Numbers)).Advise(fmt.Sprintf("give at most %d", maxIdentities))
	}
	switch {
	case u.Intent != "" && u.Intent != AddUser && u.Intent != SetUser:
		return Errorf(Invalid, "the intent is %.40q", u.Intent).Advise("write add or set, or leave it out")
	case u.Disabled && (u.Enabled || u.Intent != ""):
		return Errorf(Invalid, "a disabled user is also enabled, added or set").Advise("ask for one of the two")
	case u.NoName && u.Name != "":
		return Errorf(Invalid, "the name is both given and removed").Advise("ask for one of the two")
	case u.Details.RemoveMailbox && u.Details.Mailbox != nil:
		return Errorf(Invalid, "the mailbox is both set and removed").Advise("ask for one of the two")
	}
	// Valid values stand in for those that are left out.
	s := u.NewSubscriber
	s.Keep, s.Realm = true, cmp.Or(s.Realm, "stored")
	if len(s.Identities) == 0 {
		s.Identities = []Identity{{URI: "tel:+1"}}
	}
	if s.AKA != nil && s.AKA.AMF == "" {
		s.AKA = &AKA{K: s.AKA.K, OPc: s.AKA.OPc, AMF: DefaultAMF}
	}
	return s.Check()
}

// MergeResult says what a merge did, or in a dry run would do. Replaced counts the
// subscribers that existed, whether they changed or not.
type MergeResult struct {
	ImportResult
	Unchanged int `json:"unchanged,omitempty"` // of Replaced
	// Of subscribers that existed: how many got another password or USIM, and how
	// many identities they gained and lost.
	Passwords         int `json:"passwords_changed,omitempty"`
	USIMs             int `json:"usims_changed,omitempty"`
	IdentitiesAdded   int `json:"identities_added,omitempty"`
	IdentitiesRemoved int `json:"identities_removed,omitempty"`

	Details      DetailCounts  `json:"details,omitzero"`
	AddedWorkers []AddedWorker `json:"added_workers,omitempty"` // for the first mailbox
	Kept         KeptSettings  `json:"kept,omitempty"`

	// Staged has the IMPIs of the users who are stored with PendingCredentials, and Incomplete
	// of those whose restrictions could not all be stored. Neither leaves the node.
	Staged     []string `json:"-"`
	Incomplete []string `json:"-"`
	// Removed has those who are not added, since their rows have the password or the SIM of a removed user.
	Removed []string `json:"-"`

	DryRun   bool           `json:"dry_run,omitempty"`
	Changes  []MergeChange  `json:"changes,omitempty"` // of a dry run: the first MaxMergeChanges
	Warnings ImportWarnings `json:"warnings,omitempty"`
}

// Updated is how many subscribers existed and changed.
func (r MergeResult) Updated() int { return r.Replaced - r.Unchanged }

// Summary is the counts, as a line for people.
func (r MergeResult) Summary() string {
	count := func(n int, one, many string) string {
		if n == 1 {
			return "1 " + one
		}
		return strconv.Itoa(n) + " " + many
	}
	var details []string
	detail := func(n int, one, many string) {
		if n > 0 {
			details = append(details, count(n, one, many))
		}
	}
	detail(r.Passwords, "password", "passwords")
	detail(r.USIMs, "SIM", "SIMs")
	detail(r.IdentitiesAdded, "identity added", "identities added")
	detail(r.IdentitiesRemoved, "identity removed", "identities removed")
	text := fmt.Sprintf("%s added, %d updated", count(r.Added, "subscriber", "subscribers"), r.Updated())
	if len(details) > 0 {
		text += " (" + strings.Join(details, ", ") + ")"
	}
	if r.Unchanged > 0 {
		text += fmt.Sprintf(", %d unchanged", r.Unchanged)
	}
	details = nil
	detail(r.Details.Mailboxes, "mailbox", "mailboxes")
	detail(r.Details.PINs, "PIN", "PINs")
	detail(r.Details.Callers, "class or caller id", "classes and caller ids")
	detail(r.Details.Services, "service", "services")
	detail(r.Details.PublicNumbers, "public number", "public numbers")
	detail(r.Details.Sites, "site", "sites")
	if len(details) > 0 {
		text += "; " + strings.Join(details, ", ") + " set"
	}
	return text
}

// MergeChange describes a subscriber that is added or updated, without its secrets.
type MergeChange struct {
	Line  int    `json:"line"`
	IMPI  string `json:"impi"`
	Added bool   `json:"added"`
	What  string `json:"what"` // for people
}

// ImportWarning is something that does not stop an import but may not be meant.
type ImportWarning struct {
	Cause string `json:"cause"` // the same for all warnings of a kind
	Line  int    `json:"line"`
	Text  string `json:"text"`
	More  int    `json:"more,omitempty"` // later warnings of this cause, which are not listed
}

// String is the text, and how many warnings like it are not listed.
func (w ImportWarning) String() string {
	if w.More == 0 {
		return w.Text
	}
	return fmt.Sprintf("%s (and %d more like it)", w.Text, w.More)
}

// ImportWarnings has the first few warnings of each cause.
type ImportWarnings []ImportWarning

const warningsPerCause = 5

// Add lists a warning, or counts it if enough of its cause are listed.
func (all *ImportWarnings) Add(cause string, line int, format string, args ...any) {
	listed := 0
	for i := range *all {
		if w := &(*all)[i]; w.Cause == cause {
			if listed++; listed == warningsPerCause {
				w.More++
				return
			}
		}
	}
	*all = append(*all, ImportWarning{Cause: cause, Line: line, Text: fmt.Sprintf(format, args...)})
}

// With returns both lists as one, ordered by line.
func (all ImportWarnings) With(others ImportWarnings) ImportWarnings {
	both := slices.Concat(all, others)
	slices.SortStableFunc(both, func(a, b ImportWarning) int { return a.Line - b.Line })
	return both
}

// MergeProgress says how far a merge is. All subscribers are checked before the
// first is stored.
type MergeProgress struct {
	Phase string `json:"phase"` // MergeChecked or MergeStored
	Done  int    `json:"done"`
	Total int    `json:"total"`
}

// The phases of a merge.
const (
	MergeChecked = "checked"
	MergeStored  = "stored"
)

// String is a line for people.
func (p MergeProgress) String() string {
	return fmt.Sprintf("%s %d of %d subscribers", p.Phase, p.Done, p.Total)
}

// MergeLine is a line of the answer to a merge; one field is set.
type MergeLine struct {
	Progress *MergeProgress `json:"progress,omitempty"`
	Result   *MergeResult   `json:"result,omitempty"`
	Failed   *Error         `json:"failed,omitempty"`
}

// MergeSubscribers adds the subscribers that are new and updates the others; if one
// is refused, nothing is stored. A dry run stores nothing either. It calls progress,
// unless that is nil. A detail that is refused is a warning.
func (c *Client) MergeSubscribers(ctx context.Context, all []SubscriberUpdate, dryRun bool, progress func(MergeProgress)) (MergeResult, error) {
	return c.merge(ctx, all, dryRun, progress)
}

func (c *Client) merge(ctx context.Context, all []SubscriberUpdate, dryRun bool, progress func(MergeProgress)) (MergeResult, error) {
	body, w := io.Pipe()
	go func() {
		enc := json.NewEncoder(w)
		var err error
		for i := 0; i < len(all) && err == nil; i++ {
			err = enc.Encode(struct {
				revealed
				UpdateOptions
			}{reveal(all[i].NewSubscriber), all[i].UpdateOptions})
		}
		_ = w.CloseWithError(err) // never fails
	}()
	defer func() { _ = body.Close() }() // ends the goroutine; it never fails
	resp, err := c.call(ctx, http.MethodPost, PathMerge, url.Values{"dry_run": {strconv.FormatBool(dryRun)}}, body)
	if err != nil {
		return MergeResult{}, err
	}
	var last MergeLine
	err = lines(ctx, resp, func(l MergeLine) error {
		if last = l; l.Progress != nil && progress != nil {
			progress(*l.Progress)
		}
		return nil
	})
	switch {
	case last.Result != nil:
		return *last.Result, nil
	case last.Failed != nil:
		return MergeResult{}, last.Failed
	case err != nil:
		return MergeResult{}, err
	}
	return MergeResult{}, broken()
}
