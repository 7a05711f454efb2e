package pnadmin

import (
	"context"
	"fmt"
	"sync"

	"bellwether/controller/api"
	"bellwether/controller/backend/merge"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/state"
	"bellwether/cscf/pn/directory"
)

// progressStep is the number of subscribers between two reports of an import.
const progressStep = 1000

// stored has the users of a ring with their hashes, by IMPI. It is a merge.Store.
type stored struct {
	domain string
	users  map[string]directory.User
	plan   *state.State
}

// readStored reads all users, or only one, which a PN that is cut off can do too.
func (s *Source) readStored(ctx context.Context, only string) (stored, error) {
	var users []directory.User
	if only == "" {
		var whole bool
		if users, whole = s.pn.Directory.Users(ctx, directory.UserQuery{Secrets: true}); !whole {
			return stored{}, errPartial
		}
	} else if _, err := s.pn.Directory.AOR(only); err == nil { // else checkAll names the cause
		u, err := s.pn.Directory.UserWithSecrets(ctx, only)
		if err != nil {
			return stored{}, unavailable(err)
		}
		users = append(users, u)
	}
	plan, _ := s.pn.Directory.DialPlan()
	all := stored{s.cfg.Domain, make(map[string]directory.User, len(users)), plan}
	var former []state.Command // the ring has them with the users, and not in its dial plan
	for _, u := range users {
		all.users[impiOf(u)] = u
		if u.Former != "" {
			former = append(former, state.Command{DialPlan: &state.DialPlanChange{PutFormer: &state.UserFormerValues{IMPI: impiOf(u), Values: u.Former}}})
		}
	}
	all.plan, _ = plan.Apply(plan.Index()+1, former)
	return all, nil
}

func withSecrets(u directory.User, domain string) api.NewSubscriber {
	impi := impiOf(u)
	return api.NewSubscriber{
		IMPI: impi, Name: u.Name, Realm: domain, Identities: []api.Identity{{URI: u.AOR}},
		HA1: u.Password.Credentials(impi), ShortHA1: u.Password.Credentials(api.ShortName(impi)),
	}
}

func (s stored) Subscriber(impi string) (api.NewSubscriber, bool) {
	if u := s.users[impi]; u.Password != nil {
		return withSecrets(u, s.domain), true
	}
	return api.NewSubscriber{}, false
}

// Owner finds nobody: an identity is its IMPI, which Subscriber has been asked for.
func (stored) Owner(string) (string, bool) { return "", false }

func (s stored) Service(uri string) string { return trunking.ServiceAt(s.plan, uri) }

func (s stored) Plan() *state.State { return s.plan }

// checkAll refuses an import of which a ring cannot store a line.
func (s *Source) checkAll(have stored, all []api.NewSubscriber) error {
	for _, n := range all {
		err := s.checkFit(n)
		if u := have.users[n.IMPI]; u.Cluster {
			err = ofCluster(u)
		}
		if err != nil {
			return err.OnLine(n.Line)
		}
	}
	return nil
}

// store writes subscribers that have passed checkAll. It calls progress one call at a time.
func (s *Source) store(ctx context.Context, have stored, all []api.NewSubscriber, progress func(done int)) error {
	var mu sync.Mutex
	count := 0
	done, err := inParallel(ctx, all, func(n api.NewSubscriber) error {
		if err := s.put(ctx, have.users[n.IMPI], n); err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		if count++; count%progressStep == 0 && count < len(all) {
			progress(count)
		}
		return nil
	})
	s.Record(ctx, "subscriber import", "", fmt.Sprintf("%d of %d stored", done, len(all)))
	if err != nil {
		return api.Errorf(api.Code(api.Stopped), "the import stopped after %d of %d subscribers: %v", done, len(all), err).Advise("import the same file again")
	}
	return nil
}

// ImportSubscribers is that of admin.Source.
func (s *Source) ImportSubscribers(ctx context.Context, all []api.NewSubscriber) (res api.ImportResult, _ error) {
	have, err := s.readStored(ctx, "")
	if err == nil {
		err = s.checkAll(have, all)
	}
	if err != nil {
		return res, err
	}
	for _, n := range all {
		if _, exists := have.Subscriber(n.IMPI); exists {
			res.Replaced++
		} else {
			res.Added++
		}
	}
	return res, s.store(ctx, have, all, func(int) {})
}

// MergeSubscribers is that of admin.Source.
func (s *Source) MergeSubscribers(ctx context.Context, all []api.SubscriberUpdate, dryRun bool, progress func(api.MergeProgress)) (api.MergeResult, error) {
	m := merge.New(s.cfg.Domain, dryRun)
	if len(all) == 0 { // a client asks whether the route is there
		return m.Result, nil
	}
	if site := all[0].Details.Site; site != "" { // an import has one for all rows
		if _, err := s.pn.Directory.FindSite(site); err != nil {
			return api.MergeResult{}, err
		}
	}
	only := ""
	if len(all) == 1 {
		only = all[0].IMPI
	}
	have, err := s.readStored(ctx, only)
	if err != nil {
		return api.MergeResult{}, err
	}
	changed, err := m.Merge(have, all)
	if err == nil {
		err = s.checkAll(have, changed)
	}
	if err != nil {
		return api.MergeResult{}, err
	}
	if progress(api.MergeProgress{Phase: api.MergeChecked, Done: len(all), Total: len(all)}); dryRun {
		m.Result.Warnings = m.Result.Warnings.With(s.plannedDeadEnds(ctx, changed, all, m.Result).ImportWarnings())
		return m.Result, nil
	}
	if intent := all[0].Intent; intent != "" && len(changed) > 0 {
		if err := s.put(context.WithoutCancel(ctx), have.users[changed[0].IMPI], changed[0]); err != nil {
			return api.MergeResult{}, unavailable(err)
		}
		s.Record(ctx, "user "+string(intent), all[0].IMPI, m.Result.Summary())
	}
	if all[0].Intent != "" {
		return m.Result, nil
	}
	report := func(done int) {
		progress(api.MergeProgress{Phase: api.MergeStored, Done: len(all) - len(changed) + done, Total: len(all)})
	}
	if err := s.store(ctx, have, changed, report); err != nil {
		return api.MergeResult{}, err
	}
	report(len(changed))
	s.awaitListed(ctx, changed)
	return m.Result, nil
}
