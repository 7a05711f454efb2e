package backend

import (
	"context"
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/backend/merge"
	"bellwether/controller/backend/userdetails"
	"bellwether/controller/state"
)

// mergeBatch is how many updates are merged at a time, and mostly fit one command.
const mergeBatch = state.MaxSubscribers / 2

// MergeSubscribers runs the whole import on a copy of the state, which shows every
// conflict, and only then on the cluster.
func (s *Backend) MergeSubscribers(ctx context.Context, all []api.SubscriberUpdate, dryRun bool, progress func(api.MergeProgress)) (api.MergeResult, error) {
	if len(all) == 1 && all[0].Intent == api.SetUser {
		if err := s.nameOutsideUser(ctx, &all[0]); err != nil {
			return api.MergeResult{}, err
		}
	}
	warnings, withoutShortName, err := s.fitUpdates(ctx, all)
	if err != nil {
		return api.MergeResult{}, err
	}
	withoutNames, err := s.fitNames(ctx, all)
	if err != nil {
		return api.MergeResult{}, err
	}
	res, err := s.checkMerge(ctx, all, dryRun, progress)
	if err == nil && !dryRun {
		res, err = s.commitMerge(ctx, all, progress)
	}
	if err != nil {
		return api.MergeResult{}, err
	}
	res.Warnings, res.WithoutShortName = res.Warnings.With(warnings).With(withoutNames), withoutShortName
	return res, nil
}

// MergeDetails is that of admin.Source.
func (s *Backend) MergeDetails(ctx context.Context, all []api.SubscriberUpdate, dryRun bool) (api.MergeResult, error) {
	return userdetails.Store{DialPlan: s.dialPlan, Media: s.Media}.Merge(ctx, all, dryRun)
}

// fitNames takes the names out of an import while the cluster's schema has none, and refuses that of a single user.
func (s *Backend) fitNames(ctx context.Context, all []api.SubscriberUpdate) (warnings api.ImportWarnings, _ error) {
	first := slices.IndexFunc(all, func(u api.SubscriberUpdate) bool { return u.Name != "" })
	if first < 0 {
		return nil, nil
	}
	switch raised, err := s.raiseSchema(ctx, state.HolderVersion); {
	case raised || err != nil:
		return nil, err
	case all[first].Intent != "":
		return nil, api.Errorf(api.Conflict, "no name can be stored until every node runs this version").Advise("finish the upgrade, or leave the name out")
	}
	for i := range all {
		all[i].Name = ""
	}
	warnings.Add("upgrade_pending", all[first].Line, "until the cluster's upgrade is finished, no names are stored; import the file again afterwards")
	return warnings, nil
}

// fitUpdates is fitSchema for updates.
func (s *Backend) fitUpdates(ctx context.Context, all []api.SubscriberUpdate) (warnings api.ImportWarnings, dropped int, err error) {
	hasShort := func(u api.SubscriberUpdate) bool { return u.ShortHA1 != (api.Credentials{}) }
	first := slices.IndexFunc(all, hasShort)
	if first < 0 {
		return nil, 0, nil
	}
	if n, err := s.fitSchema(ctx, []api.NewSubscriber{all[first].NewSubscriber}); n == 0 {
		return nil, 0, err
	}
	for i, u := range all {
		if hasShort(u) {
			all[i].NewSubscriber = u.WithoutShortHA1()
			dropped++
		}
	}
	warnings.Add("upgrade_pending", all[first].Line,
		"until the cluster's upgrade is finished, passwords are stored for one user name only; import the file again afterwards")
	return warnings, dropped, nil
}

func (s *Backend) checkMerge(ctx context.Context, all []api.SubscriberUpdate, dryRun bool, progress func(api.MergeProgress)) (api.MergeResult, error) {
	m, st, done := merge.New(s.cfg.Domain, dryRun), s.cfg.Controller.State(), 0
	for batch := range slices.Chunk(all, mergeBatch) {
		changed, cmds, err := s.mergeCommands(m, st, batch)
		if err != nil {
			return api.MergeResult{}, err
		}
		for _, c := range cmds {
			if c.Rename != nil { // it cannot conflict
				continue
			}
			if i, err := taken(st, c.PutSubscribers.Subscribers); err != nil {
				return api.MergeResult{}, err.OnLine(changed[i].Line)
			}
			changed = changed[len(c.PutSubscribers.Subscribers):]
			var results []state.Result
			st, results = st.Apply(st.Index()+1, []state.Command{c})
			if err := refused(results[0].Check()); err != nil {
				return api.MergeResult{}, err
			}
		}
		if err := ctx.Err(); err != nil {
			return api.MergeResult{}, err
		}
		done += len(batch)
		progress(api.MergeProgress{Phase: api.MergeChecked, Done: done, Total: len(all)})
	}
	if dryRun {
		draft := s.dialPlan()
		draft.State = st
		m.Result.Warnings = m.Result.Warnings.With(draft.ImportDeadEnds(ctx, all, m.Result).ImportWarnings())
	}
	return m.Result, nil
}

// commitMerge merges each batch anew with the current state, so that a long import
// does not undo what was changed since it began.
func (s *Backend) commitMerge(ctx context.Context, all []api.SubscriberUpdate, progress func(api.MergeProgress)) (api.MergeResult, error) {
	m, done := merge.New(s.cfg.Domain, false), 0
	for batch := range slices.Chunk(all, mergeBatch) {
		_, cmds, err := s.mergeCommands(m, s.cfg.Controller.State(), batch)
		stored := done
		for i := 0; i < len(cmds) && err == nil; i++ {
			if err = s.commit(ctx, cmds[i]); err == nil && cmds[i].Rename == nil {
				stored += len(cmds[i].PutSubscribers.Subscribers)
			}
		}
		if err != nil {
			if stored > 0 {
				s.Record(context.WithoutCancel(ctx), "subscriber import", "", fmt.Sprintf("stopped after %d of %d", stored, len(all)))
			}
			return api.MergeResult{}, cutShort(stored, len(all), err)
		}
		done += len(batch)
		progress(api.MergeProgress{Phase: api.MergeStored, Done: done, Total: len(all)})
	}
	s.settle(ctx)
	if len(all) != 1 || all[0].Intent == "" {
		s.Record(ctx, "subscriber import", "", fmt.Sprintf("%d added, %d updated", m.Result.Added, m.Result.Updated()))
	} else if m.Result.Unchanged == 0 {
		s.Record(ctx, "user "+string(all[0].Intent), all[0].IMPI, m.Changed)
	}
	return m.Result, nil
}

// mergeCommands returns the subscribers that a batch replaces, and the commands that
// store them in that order. The last commands change only names.
func (s *Backend) mergeCommands(m *merge.Import, st *state.State, batch []api.SubscriberUpdate) ([]api.NewSubscriber, []state.Command, error) {
	changed, err := m.Merge(merge.State{State: st}, batch)
	if err != nil {
		return nil, nil, err
	}
	var renames []state.Command
	changed = slices.DeleteFunc(changed, func(n api.NewSubscriber) bool {
		external := !n.HasPassword() && n.AKA == nil // which a replacement would make local
		if external || n.NoName {
			renames = append(renames, state.Command{Rename: &state.Rename{IMPI: n.IMPI, Name: n.Name}})
		}
		return external
	})
	subs := make([]state.Subscriber, 0, len(changed))
	for _, n := range changed {
		sub, err := s.stored(n)
		if err != nil {
			return nil, nil, err.OnLine(n.Line)
		}
		subs = append(subs, sub)
	}
	cmds, err := imports(subs)
	return changed, append(cmds, renames...), err
}
