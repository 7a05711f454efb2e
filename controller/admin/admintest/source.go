// Package admintest has a Source of the admin API that lives in memory, for
// tests of what stands before it: the handler, the command line, the screens.
//
// It follows the Source's contract for subscribers; nodes, workers, users and
// calls are what the test puts in. It is no cluster.
package admintest

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// Source is an admin.Source. The zero value is an empty cluster.
type Source struct {
	// Set before use.
	State      api.Status // its Subscribers, Users and Calls are counted
	Registered []api.User // ordered by IMPI
	CallList   []api.Call
	Samples    []api.Sample // the oldest first
	Archived   []api.ArchiveStep
	Happened   []api.Incident
	Reloaded   api.Reload
	Release    api.Version
	Banned     []api.Ban // changes with AddBan and RemoveBan
	Silent     []string
	Planned    func(api.PlanRequest) (api.Plan, error)
	Ran        func(api.PlanRun) (api.PlanResult, error)
	AuditTrail api.AuditLog
	Records    []api.CallRecord
	Failed     []api.Failure
	Refused    []api.Failure
	Recorded   func(api.CallRecordQuery) api.CallRecordPage // in place of Records
	Traced     func(api.TraceQuery) api.Trace               // nil: there is nothing
	Unanswered []api.MissedCall
	Texts      []api.SMS
	Web        api.WebCallStatus
	Groups     []api.AgentGroup // ordered by name; changes with PutAgentGroup and RemoveAgentGroup

	MediaServer api.MediaSource // nil: there is no voicemail worker
	profiles    *state.State    // of FilterCriteria

	SilentWorkers int
	Steps         []api.PlanProgress // of a plan that is carried out
	TrialEnd      time.Time
	SettingOf     []api.Setting                   // changes with Set
	Err           error                           // if set, every method fails with it
	Stored        func(s api.NewSubscriber)       // sees each stored subscriber, if set
	WatchFrom     func(send func(api.Event) bool) // sends events after the first, if set

	mu          sync.Mutex
	subscribers map[string]api.Subscriber
	secrets     map[string]api.NewSubscriber
	changes     int // of them
	granted     []api.Grant
}

// Access is who the handler takes the caller for.
func (s *Source) Access(ctx context.Context) (api.Access, error) {
	return api.Access{Who: admin.Caller(ctx), Role: admin.Role(ctx)}, s.Err
}

// Grants lists what Grant stored, by name.
func (s *Source) Grants(context.Context) ([]api.Grant, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.granted), s.Err
}

// Grant replaces one of the same name.
func (s *Source) Grant(_ context.Context, g api.Grant) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.granted = slices.DeleteFunc(s.granted, func(o api.Grant) bool { return o.Name == g.Name })
	s.granted = append(s.granted, g)
	slices.SortFunc(s.granted, func(a, b api.Grant) int { return strings.Compare(a.Name, b.Name) })
	return s.Err
}

// Revoke removes one.
func (s *Source) Revoke(_ context.Context, name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.granted)
	if s.granted = slices.DeleteFunc(s.granted, func(o api.Grant) bool { return o.Name == name }); len(s.granted) == n {
		return s.or(api.Errorf(api.NotFound, "%s has no access", name))
	}
	return s.Err
}

// Status counts what is there.
func (s *Source) Status(context.Context) (api.Status, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.State
	st.Subscribers, st.Users, st.Calls = len(s.subscribers), len(s.Registered), len(s.CallList)
	return st, s.Err
}

// Version returns Release.
func (s *Source) Version(context.Context) (api.Version, error) { return s.Release, s.Err }

// Nodes returns those of State.
func (s *Source) Nodes(context.Context) ([]api.Node, error) { return s.State.Nodes, s.Err }

// Workers returns those of State.
func (s *Source) Workers(context.Context) ([]api.Worker, error) { return s.State.Workers, s.Err }

// Calls pages through CallList, with SilentWorkers nodes that did not answer.
func (s *Source) Calls(_ context.Context, q api.CallQuery) (api.CallList, error) {
	var all []api.Call
	for _, c := range s.CallList {
		if holds(q.Match, c.CallID, c.From, c.To) && (q.State == "" || c.State == q.State) &&
			(q.Worker == "" || slices.Contains([]string{c.POrig, c.SOrig, c.STerm, c.PTerm}, q.Worker)) {
			all = append(all, c)
		}
	}
	column, down := q.Sort.Column()
	slices.SortStableFunc(all, func(a, b api.Call) int {
		text := func(c api.Call) string {
			return map[string]string{"from": c.From, "to": c.To, "state": c.State, "workers": c.POrig, "call-id": c.CallID}[column]
		}
		return cmp.Compare(text(a), text(b)) // without any: as CallList has them
	})
	if down {
		slices.Reverse(all)
	}
	out := api.CallList{Total: len(all), Silent: s.SilentWorkers}
	if i := slices.IndexFunc(all, func(c api.Call) bool { return c.CallID == q.After }); i >= 0 {
		all = all[i+1:]
	}
	if len(all) > q.Limit {
		all, out.Next = all[:q.Limit], all[q.Limit-1].CallID
	}
	out.Calls = all
	return out, s.Err
}

// holds reports whether a text is a part of one of some names.
func holds(text string, names ...string) bool {
	return slices.ContainsFunc(names, func(n string) bool { return strings.Contains(strings.ToLower(n), strings.ToLower(text)) })
}

// part orders by a key and cuts a page out. A place is the key of the entry before it.
func part[T any](all []T, key func(T) string, sort api.Sort, after, before string, limit int) (page []T, prev, next string) {
	_, down := sort.Column()
	order := func(a, b string) int {
		if down {
			a, b = b, a
		}
		return cmp.Compare(a, b)
	}
	slices.SortStableFunc(all, func(a, b T) int { return order(key(a), key(b)) })
	from, to := 0, len(all)
	for i, x := range all {
		if after != "" && order(key(x), after) <= 0 {
			from = i + 1
		}
		if before != "" && before != api.End && order(key(x), before) <= 0 {
			to = i + 1
		}
	}
	if before != "" {
		from = max(0, to-limit)
	} else {
		to = min(len(all), from+limit)
	}
	if page = all[from:to]; len(page) == 0 {
		return nil, after, before
	}
	if from > 0 {
		prev = key(all[from-1])
	}
	if to < len(all) {
		next = key(page[len(page)-1])
	}
	return page, prev, next
}

// Worker finds in State.
func (s *Source) Worker(_ context.Context, id string) (api.Worker, error) {
	for _, w := range s.State.Workers {
		if w.ID == id {
			return w, s.Err
		}
	}
	return api.Worker{}, s.or(api.Errorf(api.NotFound, "there is no worker %q", id).Advise("see bellwether worker list"))
}

// Users pages through Registered.
func (s *Source) Users(_ context.Context, q api.UserQuery) (api.UserPage, error) {
	var all []api.Registration
	for _, u := range s.Registered {
		if holds(q.Match, slices.Concat(u.Identities, []string{u.IMPI, u.Identity, u.Name})...) &&
			(q.Worker == "" || slices.Contains([]string{u.PCSCF.Home, u.PCSCF.Serving, u.SCSCF.Home, u.SCSCF.Serving}, q.Worker)) {
			all = append(all, api.Registration{Identity: u.Identity, IMPI: u.IMPI, Name: u.Name, PCSCF: u.PCSCF, SCSCF: u.SCSCF})
		}
	}
	var page api.UserPage
	page.Users, page.Prev, page.Next = part(all, func(r api.Registration) string {
		column, _ := q.Sort.Column()
		return map[string]string{"identity": r.Identity, "p-cscf": r.PCSCF.Home, "s-cscf": r.SCSCF.Home}[column] + r.IMPI
	}, q.Sort, q.After, q.Before, q.Limit)
	return page, s.Err
}

// User finds by any identity of the implicit set.
func (s *Source) User(_ context.Context, identity string) (api.User, error) {
	for _, u := range s.Registered {
		if slices.ContainsFunc(s.readings(identity), func(uri string) bool { return u.Identity == uri || slices.Contains(u.Identities, uri) }) {
			return u, s.Err
		}
	}
	return api.User{}, s.or(api.Errorf(api.NotFound, "%s is not registered", identity))
}

// or returns Err if it is set, else err.
func (s *Source) or(err error) error {
	if s.Err != nil {
		return s.Err
	}
	return err
}

// Subscribers pages through what is stored.
func (s *Source) Subscribers(_ context.Context, q api.SubscriberQuery) (api.SubscriberPage, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []api.Subscriber
	for _, impi := range slices.Sorted(maps.Keys(s.subscribers)) {
		sub := s.subscribers[impi]
		names := []string{impi, sub.Name}
		for _, id := range sub.Identities {
			names = append(names, id.URI)
		}
		if holds(q.Match, names...) {
			all = append(all, sub)
		}
	}
	var page api.SubscriberPage
	page.Subscribers, page.Prev, page.Next = part(all, func(s api.Subscriber) string {
		column, _ := q.Sort.Column()
		return map[string]string{"secret": strings.Join(s.Algorithms, " "), "identities": s.Identities[0].URI}[column] + s.IMPI
	}, q.Sort, q.After, q.Before, q.Limit)
	return page, s.Err
}

// Subscriber finds by IMPI or identity.
func (s *Source) Subscriber(_ context.Context, name string) (api.Subscriber, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sub, ok := s.subscribers[name]; ok {
		return sub, s.Err
	}
	for _, uri := range s.readings(name) {
		if impi, ok := s.owner(uri); ok {
			return s.subscribers[impi], s.Err
		}
	}
	return api.Subscriber{}, s.or(api.Errorf(api.NotFound, "there is no subscriber %s", name).Advise("see bellwether subscriber list"))
}

// readings are the public identities that a name may mean.
func (s *Source) readings(name string) []string {
	return []string{name, "tel:" + name, "sip:" + api.QualifiedIMPI(name, s.State.Domain)}
}

func (s *Source) owner(uri string) (impi string, ok bool) {
	for impi, sub := range s.subscribers {
		for _, id := range sub.Identities {
			if id.URI == uri {
				return impi, true
			}
		}
	}
	return "", false
}

// AddSubscriber stores one.
func (s *Source) AddSubscriber(_ context.Context, sub api.NewSubscriber, replace bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, exists := s.subscribers[sub.IMPI]; exists && !replace {
		return s.or(api.Errorf(api.Conflict, "%s already exists", sub.IMPI).Advise("see 'bellwether subscriber show " + sub.IMPI + "', or give --replace"))
	}
	if now, exists := s.subscribers[sub.IMPI]; exists && sub.Was != "" && sub.Was != now.Revision {
		return s.or(api.Errorf(api.Conflict, "%s was changed by somebody else meanwhile", sub.IMPI))
	}
	if err := s.or(s.taken(sub)); err != nil {
		return err
	}
	s.store(sub)
	return nil
}

func (s *Source) taken(sub api.NewSubscriber) error {
	for _, id := range sub.Identities {
		if impi, ok := s.owner(id.URI); ok && impi != sub.IMPI {
			return api.Errorf(api.Conflict, "%s belongs to %s", id.URI, impi).Advise("give each public identity to one subscriber")
		}
	}
	return nil
}

func (s *Source) store(sub api.NewSubscriber) {
	if s.subscribers == nil {
		s.subscribers = map[string]api.Subscriber{}
	}
	s.changes++
	if sub.Name == "" && !sub.NoName {
		sub.Name = s.subscribers[sub.IMPI].Name
	}
	kept := api.Subscriber{IMPI: sub.IMPI, Name: sub.Name, Realm: sub.Realm, Identities: sub.Identities, Revision: strconv.Itoa(s.changes)}
	if sub.HA1.MD5 != "" || sub.ShortHA1.MD5 != "" {
		kept.Algorithms = append(kept.Algorithms, "MD5")
	}
	if sub.HA1.SHA256 != "" || sub.ShortHA1.SHA256 != "" {
		kept.Algorithms = append(kept.Algorithms, "SHA-256")
	}
	if sub.ShortHA1 != (api.Credentials{}) {
		kept.UserNames = []string{api.ShortName(sub.IMPI)}
	}
	if sub.HA1 != (api.Credentials{}) && s.Release.Schema >= api.ShortNameSchema {
		kept.UserNames = append(kept.UserNames, sub.IMPI)
	}
	if sub.AKA != nil {
		kept.AKA = &api.StoredAKA{AMF: sub.AKA.AMF}
	}
	if old := s.subscribers[sub.IMPI]; sub.Keep {
		if kept.Algorithms == nil {
			kept.Algorithms, kept.UserNames = old.Algorithms, old.UserNames
		}
		if kept.AKA == nil {
			kept.AKA = old.AKA
		}
	}
	s.subscribers[sub.IMPI] = kept
	s.storeSecrets(sub)
	if s.Stored != nil {
		s.Stored(sub)
	}
}

// RemoveSubscriber deletes one.
func (s *Source) RemoveSubscriber(_ context.Context, impi string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.subscribers[impi]; !ok {
		return s.or(api.Errorf(api.NotFound, "there is no subscriber %s", impi).Advise("see bellwether subscriber list"))
	}
	delete(s.subscribers, impi)
	return s.Err
}

// RemoveSubscribers deletes several.
func (s *Source) RemoveSubscribers(_ context.Context, impis []string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, impi := range impis {
		delete(s.subscribers, impi)
	}
	return s.Err
}

// ImportSubscribers stores all or none.
func (s *Source) ImportSubscribers(_ context.Context, all []api.NewSubscriber) (api.ImportResult, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var res api.ImportResult
	if s.Err != nil {
		return res, s.Err
	}
	for _, sub := range all {
		if err := s.taken(sub); err != nil {
			return res, err.(*api.Error).OnLine(sub.Line)
		}
	}
	for _, sub := range all {
		if _, exists := s.subscribers[sub.IMPI]; exists {
			res.Replaced++
		} else {
			res.Added++
		}
		s.store(sub)
	}
	return res, nil
}

// ExportSubscribers returns all as they are now.
func (s *Source) ExportSubscribers(context.Context) (iter.Seq[api.Subscriber], error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []api.Subscriber
	for _, impi := range slices.Sorted(maps.Keys(s.subscribers)) {
		sub := s.subscribers[impi]
		sub.Revision = ""
		all = append(all, sub)
	}
	return slices.Values(all), s.Err
}

// Bans lists Banned.
func (s *Source) Bans(context.Context) (api.BanList, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return api.BanList{Bans: slices.Clone(s.Banned), Silent: s.Silent}, s.Err
}

// AddBan adds to Banned.
func (s *Source) AddBan(_ context.Context, b api.NewBan) (api.Ban, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b.Prefix.Bits() == 0 && !b.Allow && !b.Force {
		return api.Ban{}, s.or(api.Errorf(api.Conflict, "%s is everybody", b.Prefix))
	}
	out := api.Ban{Prefix: b.Prefix, Allow: b.Allow, Reason: b.Reason, Since: time.Now()}
	if b.Seconds > 0 {
		out.Until = out.Since.Add(time.Duration(b.Seconds) * time.Second)
	}
	s.Banned = append(s.Banned, out)
	return out, s.Err
}

// RemoveBan removes from Banned.
func (s *Source) RemoveBan(_ context.Context, p netip.Prefix) (api.Unban, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := api.Unban{Prefix: p}
	s.Banned = slices.DeleteFunc(s.Banned, func(b api.Ban) bool {
		if b.Prefix != p {
			return false
		}
		if b.Automatic {
			out.Automatic++
		} else {
			out.Removed = true
		}
		return true
	})
	if !out.Removed && out.Automatic == 0 {
		return out, s.or(api.Errorf(api.NotFound, "%s is neither banned nor allowed", p))
	}
	return out, s.Err
}

// Plan returns what Planned does.
func (s *Source) Plan(_ context.Context, r api.PlanRequest) (api.Plan, error) {
	if s.Planned == nil {
		return api.Plan{}, s.or(api.Errorf(api.Invalid, "there is no plan %q", r.Kind))
	}
	return s.Planned(r)
}

// RunPlan tells of Steps, and returns what Ran does.
func (s *Source) RunPlan(_ context.Context, r api.PlanRun, tell func(api.PlanProgress)) (api.PlanResult, error) {
	for _, p := range s.Steps {
		tell(p)
	}
	if s.Ran == nil {
		return api.PlanResult{}, s.or(api.Errorf(api.Invalid, "there is no plan %q", r.Request.Kind))
	}
	return s.Ran(r)
}

// BackupProgress reports that no backup is being written.
func (s *Source) BackupProgress(context.Context) (api.BackupProgress, error) {
	return api.BackupProgress{}, s.Err
}

// Backup writes nothing.
func (s *Source) Backup(_ context.Context, file string) (api.Backup, error) {
	return api.Backup{File: file, Subscribers: len(s.subscribers)}, s.Err
}

// Upgrade restarts nothing.
func (s *Source) Upgrade(context.Context, api.Upgrade) error { return s.Err }

// Audit returns AuditTrail from a time on.
func (s *Source) Audit(_ context.Context, since time.Time) (api.AuditLog, error) {
	out := s.AuditTrail
	out.Entries = slices.DeleteFunc(slices.Clone(out.Entries), func(e api.AuditEntry) bool { return e.At.Before(since) })
	return out, s.Err
}

// Profile returns a profile of nothing.
func (s *Source) Profile(_ context.Context, q api.ProfileQuery) (api.Profile, error) {
	return api.Profile{Process: q.Process, Kind: q.Kind, Data: []byte(q.For.String())}, s.Err
}

// Trace returns what Traced does.
func (s *Source) Trace(_ context.Context, q api.TraceQuery) (api.Trace, error) {
	if s.Traced == nil {
		return api.Trace{}, s.Err
	}
	return s.Traced(q), s.Err
}

// Settings lists SettingOf.
func (s *Source) Settings(context.Context) ([]api.Setting, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.SettingOf), s.Err
}

// Set changes one of SettingOf. What is tried is until TrialEnd.
func (s *Source) Set(_ context.Context, name, value string, was *string, within time.Duration) (api.Setting, error) {
	return s.setting(name, func(x *api.Setting) error {
		if was != nil && *was != x.Value {
			return api.Errorf(api.Conflict, "%s was changed by somebody else meanwhile, to %s", name, x.Value)
		}
		if within > 0 {
			x.Trial = &api.Trial{Old: x.Value, Until: s.TrialEnd, By: "operator"}
		}
		x.Value, x.Default = value, value == ""
		return nil
	})
}

// EndTrial ends the trial of one of SettingOf.
func (s *Source) EndTrial(_ context.Context, name string, until time.Time, confirm bool) (api.Setting, error) {
	if !until.IsZero() && !until.Equal(s.TrialEnd) {
		return api.Setting{}, api.Errorf(api.Conflict, "%s has another trial", name)
	}
	return s.setting(name, func(x *api.Setting) error {
		if !confirm && x.Trial != nil {
			x.Value = x.Trial.Old
		}
		x.Trial = nil
		return nil
	})
}

func (s *Source) setting(name string, change func(*api.Setting) error) (api.Setting, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.SettingOf {
		if x := &s.SettingOf[i]; x.Name == name {
			err := change(x)
			return *x, s.or(err)
		}
	}
	return api.Setting{}, s.or(api.Errorf(api.NotFound, "there is no setting %q", name))
}

// Acknowledge marks an alarm of State.
func (s *Source) Acknowledge(_ context.Context, key string, known bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.State.Alarms {
		if al := &s.State.Alarms[i]; al.Key == key {
			if al.Known = ""; known {
				al.Known = "operator"
			}
			return s.Err
		}
	}
	return s.or(api.Errorf(api.NotFound, "there is no alarm %q", key))
}

// Reload returns Reloaded.
func (s *Source) Reload(context.Context) (api.Reload, error) { return s.Reloaded, s.Err }

// Watch sends the status, then what WatchFrom sends, then waits for ctx.
func (s *Source) Watch(ctx context.Context, send func(api.Event) error) error {
	st, err := s.Status(ctx)
	if err != nil {
		return err
	}
	if err := send(api.Event{Type: "status", Time: time.Now(), Status: &st}); err != nil {
		return err
	}
	if s.WatchFrom != nil {
		var failed error
		s.WatchFrom(func(e api.Event) bool {
			failed = send(e)
			return failed == nil && ctx.Err() == nil
		})
		return failed
	}
	<-ctx.Done()
	return nil
}
