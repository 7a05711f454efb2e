// Package userdetails stores the mailboxes, callers, services and public numbers that the
// updates of a merge have, in a cluster and in a ring.
//
// It stores no subscriber, and has no rules of its own: each detail is the change that its own
// command makes, with the same entry in the audit log.
//
// Invariants: the row of an import replaces only the settings that it api.UpdateOptions.Overwrites,
// and tightens the others.
// All mailboxes come before the first forwarding, so rows may name each other, and what is stored
// already is not stored again, but for a PIN. Failure mode: a merge that is cut off leaves some of
// the details; repeating it adds the others.
package userdetails

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// Store is a cluster or a ring.
type Store struct {
	DialPlan func() *trunking.Admin
	Media    func(context.Context, api.MediaQuery) (any, error)
	// Move has a user belong to a site, and reports whether that is a change. A cluster has nil.
	Move func(ctx context.Context, identity, site string, dryRun bool) (bool, error)
}

type merger struct {
	Store
	dryRun   bool
	expected map[string]trunking.Expected
	result   api.MergeResult
}

// row is an update that has details.
type row struct {
	*api.SubscriberUpdate
	identity string
	isNew    bool     // the import adds the user, whose secrets it stores last
	changes  []string // in words
	kept     []string // settings

	tightened []string // settings of an existing user that the row has restricted
}

// Merge is MergeDetails of admin.Source.
func (s Store) Merge(ctx context.Context, all []api.SubscriberUpdate, dryRun bool) (api.MergeResult, error) {
	m := merger{Store: s, dryRun: dryRun, expected: map[string]trunking.Expected{}}
	plan := s.DialPlan()
	var rows []*row
	for i := range all {
		u := &all[i]
		sub := subscriberOf(plan, u)
		if dryRun {
			for _, id := range sub.Identities {
				m.expected[id.URI] = trunking.Expected{Subscriber: sub}
			}
		}
		if dryRun && u.Intent == api.AddUser {
			if err := plan.CheckFree(ctx, sub.Identities[0].URI); err != nil {
				return m.result, err
			}
		}
		if !u.Details.IsZero() {
			rows = append(rows, &row{SubscriberUpdate: u, identity: sub.Identities[0].URI, isNew: u.Staged})
		}
	}
	for _, r := range rows {
		if err := m.mergeSite(ctx, r); err != nil {
			return m.result, err
		}
		if err := m.mergeMailbox(ctx, r); err != nil {
			return m.result, err
		}
	}
	for i, r := range rows {
		if i == 0 || !dryRun { // a dry run keeps what earlier rows would have stored
			plan = s.DialPlan()
			plan.Expect(m.expected)
		}
		if err := m.mergeDialPlan(ctx, plan, r); err != nil {
			return m.result, err
		}
		m.warnOfTightening(r)
		if dryRun && len(r.changes) > 0 && len(m.result.Changes) < api.MaxMergeChanges {
			m.result.Changes = append(m.result.Changes, api.MergeChange{Line: r.Line, IMPI: r.IMPI, What: strings.Join(r.changes, "; ")})
		}
	}
	if dryRun && len(rows) > 0 {
		err := m.warnOfDeadEnds(ctx, plan, rows)
		return m.result, err
	}
	return m.result, nil
}

// warnOfDeadEnds names the public numbers that the details of a dry run would cut off.
func (m *merger) warnOfDeadEnds(ctx context.Context, plan *trunking.Admin, rows []*row) error {
	for identity, e := range m.expected {
		if e.Mailbox {
			_, _ = plan.Identity(identity) // which has the plan see what is expected of it
		}
	}
	for _, r := range rows {
		if !r.Details.RemoveMailbox || !r.Overwrites("mailbox") {
			continue
		}
		if err := plan.StageWithoutMailbox(r.identity); err != nil {
			return err
		}
	}
	m.result.Warnings = m.result.Warnings.With(plan.NewDeadEnds(ctx, nil).ImportWarnings())
	return nil
}

func (m *merger) mergeSite(ctx context.Context, r *row) error {
	switch {
	case r.Details.Site == "":
		return nil
	case m.Move == nil:
		return m.judge(r, "site", api.Errorf(api.Invalid, "only a ring has sites").Advise("run the command at a PN, or leave the site out"))
	}
	moved, err := m.Move(ctx, r.identity, r.Details.Site, m.dryRun)
	if moved && err == nil {
		m.result.Details.Sites++
		r.changes = append(r.changes, "site")
	}
	return m.judge(r, "site", err)
}

// subscriberOf returns the identities of an update that are not barred, the default one first.
func subscriberOf(plan *trunking.Admin, u *api.SubscriberUpdate) *state.Subscriber {
	var names []string
	for _, id := range u.Identities {
		if !id.Barred {
			names = append(names, id.URI)
		}
	}
	if len(names) == 0 {
		names = []string{plan.DefaultIdentity(u.IMPI)}
	}
	sub := &state.Subscriber{IMPI: u.IMPI}
	for _, name := range append(names, u.Numbers...) {
		uri, _ := sipmsg.ParseURI(name) // the merge of the subscribers has read it
		if id := (state.Identity{URI: uri.AOR()}); !slices.Contains(sub.Identities, id) {
			sub.Identities = append(sub.Identities, id)
		}
	}
	return sub
}

// judge turns the refusal of an imported detail into a warning. Any other error ends the merge.
func (m *merger) judge(r *row, what string, err error) error {
	if err == nil {
		return nil
	}
	e, ok := errors.AsType[*api.Error](err)
	if !ok {
		return fmt.Errorf("%s of %s: %w", what, r.IMPI, err)
	}
	e = api.Errorf(e.Code, "%s: %s", what, e.Message).Advise(e.WhatToDo)
	if r.Intent != "" || !isRefusal(e) {
		return e.OnLine(r.Line)
	}
	m.result.Warnings.Add(strings.ToLower(strings.ReplaceAll(what, " ", "_"))+"_refused", r.Line, "%s is imported without its %v", r.IMPI, e)
	return nil
}

// isRefusal tells a value that does not fit from a failure of the system.
func isRefusal(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && slices.Contains([]api.Code{api.Invalid, api.NotFound, api.Conflict, api.TooLarge}, e.Code)
}

// noteKept tells in the result that a user keeps a setting.
func (m *merger) noteKept(r *row, setting string) {
	if !slices.Contains(r.kept, setting) {
		r.kept = append(r.kept, setting)
		m.result.Kept.Add(setting, r.IMPI)
	}
}

// warn keeps a warning about a detail that is stored, once.
func (m *merger) warn(r *row, cause, text string) {
	if !slices.ContainsFunc(m.result.Warnings, func(w api.ImportWarning) bool { return w.Text == text }) {
		m.result.Warnings.Add(cause, r.Line, "%s", text)
	}
}
