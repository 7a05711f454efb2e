package backend

import (
	"cmp"
	"context"
	"net/http"
	"runtime"
	"slices"
	"time"

	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/controller/backend/merge"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/failover"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/monitor/incident"
	"bellwether/controller/state"
)

const settleWithin = time.Second // for a change to reach the worker processes

// catchUpWithin is how long a question waits for what the leader knows.
const catchUpWithin = 300 * time.Millisecond

func (s *Backend) Version(context.Context) (api.Version, error) {
	return api.Version{Version: s.cfg.Version, Go: runtime.Version(), Node: s.cfg.Node, Schema: state.Version}, nil
}

func (s *Backend) Status(ctx context.Context) (api.Status, error) {
	st, cs := s.cfg.Controller.State(), s.cfg.Controller.Status()
	leader, ok := s.cfg.Controller.Leader()
	out := api.Status{
		Cluster: st.ClusterID(), Name: st.Name(), Domain: s.cfg.Domain, Node: s.cfg.Node, Version: s.cfg.Version,
		Leader: leader, Term: cs.Term, Quorum: ok, Subscribers: st.SubscriberCount(), TLS: s.cfg.TLS, Trunks: len(st.Trunks()),
	}
	out.DesiredVoters = monitor.DesiredVoters(st, s.cfg.Controller.Members())
	out.Schema = st.Schema()
	if s.cfg.Offload != nil {
		out.Offload = s.cfg.Offload()
	}
	out.Received = s.cfg.Front.Stats().Received
	out.Refused, out.Bans = s.cfg.Monitor.Refusals(time.Now())
	seen := s.cfg.Hub.Picture()
	out.Nodes, out.Workers = s.nodes(seen), s.workers(seen)
	for g := range st.Groups() {
		if g.Kind == state.SCSCF {
			out.Users += g.Users
		}
	}
	for _, l := range seen.Loads {
		out.Calls += l.Begun // each call once, at the S-CSCF of its caller
	}
	out.Traffic, out.Rates = seen.Traffic, seen.Rates
	out.Spread = spreadOf(st)
	now := time.Now()
	out.Backlog = s.cfg.Monitor.Backlog(now)
	out.Incident, out.Incidents = incident.Recent(st, now)
	out.Callbacks = trunking.Callbacks(s.cfg.Monitor.LastTrunkReport(now))
	s.cfg.Monitor.Evaluate(now)
	out.Alarms, out.Doubts = s.cfg.Monitor.Alarms(now), s.cfg.Monitor.Doubts(now)
	for i := range out.Alarms {
		al := &out.Alarms[i]
		al.Key = alarm.Key(*al)
		ack, _ := st.Ack(al.Key)
		al.Known = ack.By
	}
	return out, nil
}

func (s *Backend) Nodes(context.Context) ([]api.Node, error) {
	return s.nodes(s.cfg.Hub.Picture()), nil
}

func (s *Backend) nodes(seen hub.Picture) []api.Node {
	st := s.cfg.Controller.State()
	leader, _ := s.cfg.Controller.Leader()
	members := s.cfg.Controller.Members()
	out, reports := []api.Node{}, s.cfg.Monitor.Fitness(seen)
	for n := range st.Nodes() {
		node := api.Node{
			Name: n.Name, Address: n.ClusterAddr, Controller: n.Controller, Witness: n.Witness(),
			Leader: n.Name == leader, Votes: members[n.Name], Connected: seen.Nodes[n.Name], Version: n.Version, Installed: installed(st, n),
			CPU: seen.Reports[n.Name].CPU, Memory: seen.Reports[n.Name].Memory, CertificateEnd: seen.Certs[n.Name],
		}
		if r := seen.Reports[n.Name]; r.Executors > 0 {
			node.Router = &api.Router{Executors: r.Executors, Occupancy: r.Occupancy, DelayMS: r.Delay.Milliseconds(), Refused: r.Shed}
		}
		if n.Name == s.cfg.Node {
			node.CertificateEnd = s.cfg.CertificateEnd()
		}
		if r, ok := reports[n.Name]; ok {
			node.Fitness = monitor.Describe(r)
		}
		node.FailedOver = failover.Manual(st, n.Name)
		if h := st.Holder(n.Name); h != n.Name {
			node.Holder = h
		}
		if n.Service.IsValid() {
			node.Service, node.SIPPort = n.Service.String(), n.P
		}
		if n.Service6.IsValid() {
			node.Service6 = n.Service6.String()
		}
		out = append(out, node)
	}
	// Controllers that have never been there are missed as well.
	listed := s.members(st)
	for _, c := range listed.Members {
		if !slices.ContainsFunc(out, func(n api.Node) bool { return n.Name == c.Name }) {
			out = append(out, api.Node{Name: c.Name, Address: c.Addr, Controller: true, Leader: c.Name == leader, Votes: members[c.Name], Connected: seen.Nodes[c.Name]})
		}
	}
	for i, n := range out {
		member, _ := listed.Member(n.Name)
		out[i].Joining, out[i].Leaving = member.Status == state.MemberJoining, st.Leaving(n.Name)
		out[i].Replaced = member.Replaced && listed.Revoked[n.Name] != 0 && !n.Connected // a join without a quorum leaves the mark
	}
	slices.SortFunc(out, func(a, b api.Node) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

func (s *Backend) Workers(context.Context) ([]api.Worker, error) {
	return s.workers(s.cfg.Hub.Picture()), nil
}

func (s *Backend) workers(seen hub.Picture) []api.Worker {
	st := s.cfg.Controller.State()
	alone := s.alone.list()
	out := []api.Worker{}
	for w := range st.Workers() {
		g, _ := st.Group(w.Group)
		l, connected := seen.Loads[w.Group]
		aw := api.Worker{
			ID: w.ID, Kind: string(w.Kind), Node: w.Node, Group: w.Group, Serving: g.Serving,
			Standby: g.Standby(), Epoch: g.Epoch,
			Users: g.Users, Load: l.Load, Connected: connected, Silent: l.Silent,
			Mode: string(w.Mode), Services: w.Services.Names(), Traffic: hub.Done(l),
		}
		_, aw.Alone = alone[w.ID]
		aw.Sync, aw.Lag = seen.Synced(st, g)
		aw.Synced = aw.Sync == hub.InSync
		if w.Kind.Is(state.ReportsCalls) || w.Kind == state.Voicemail {
			aw.Calls = &l.Calls
		}
		out = append(out, aw)
	}
	return out
}

func (s *Backend) Worker(ctx context.Context, id string) (api.Worker, error) {
	all, _ := s.Workers(ctx)
	for _, w := range all {
		if w.ID == id {
			return w, nil
		}
	}
	return api.Worker{}, noWorker(id)
}

func noWorker(id string) error {
	return api.Errorf(api.NotFound, "there is no worker %q", id).Advise("list them with 'bellwether worker list'")
}

// serving says whose a user is at workers of a kind.
func serving(st *state.State, k state.Kind, user string) (api.Serving, bool) {
	id, ok := st.Assignment(k, user)
	if !ok {
		return api.Serving{}, false
	}
	g, _ := st.Group(id)
	return api.Serving{Home: g.Home, Serving: g.Serving}, true
}

func (s *Backend) User(ctx context.Context, identity string) (api.User, error) {
	st := s.cfg.Controller.State()
	aor, err := resolveIdentity(st, s.home(), identity)
	if err != nil {
		return api.User{}, err
	}
	sub, ok := st.SubscriptionByIdentity(aor)
	if !ok {
		return api.User{}, s.unstored(ctx, st, aor)
	}
	withSecrets, _ := st.Subscriber(sub.IMPI)
	if err := merge.CheckLockout(withSecrets, aor); err != nil {
		return api.User{}, err
	}
	sc, assigned := serving(st, state.SCSCF, sub.IMPI)
	out := api.User{Identity: aor, IMPI: sub.IMPI, Name: sub.Name, SCSCF: sc, Identities: []string{}, Contacts: []api.Contact{}, Path: []string{}, ServiceRoute: []string{}}
	set := 0
	for _, id := range sub.Identities {
		if id.URI == aor {
			set = id.Set
		}
	}
	for _, id := range sub.ImplicitSet(set) {
		if !id.Barred {
			out.Identities = append(out.Identities, id.URI)
		}
		// The P-CSCF knows the user by the identity that the phone registered.
		if pc, ok := serving(st, state.PCSCF, id.URI); ok {
			out.PCSCF = pc
		}
	}
	flows := map[string]string{}
	var refused rpc.Refusal
	ofUser := func(g state.Group) bool { return g.Home == sc.Home || g.Home == out.PCSCF.Home }
	missing := s.cfg.Hub.AskGroups(ctx, ofUser, rpc.User, rpc.Encode(rpc.UserMsg{AOR: aor, IMPI: sub.IMPI}), func(b []byte) error {
		var m rpc.UserReply
		if err := rpc.Decode(b, &m); err != nil {
			return err
		}
		if m.Refused.At.After(refused.At) {
			refused = m.Refused
		}
		for _, b := range m.Bindings {
			if b.Kind == string(state.PCSCF) {
				flows[b.Contact] = b.Flow
				out.ServiceRoute = append([]string{}, b.ServiceRoute...)
				continue
			}
			out.Contacts = append(out.Contacts, api.Contact{URI: b.Contact, Q: b.Q, Expires: b.Expires})
			out.Path = append([]string{}, b.Path...)
			if b.Expires.After(out.Expires) {
				out.Expires = b.Expires
			}
		}
		return nil
	})
	if remote, ok := st.RemoteServer(sub.IMPI); ok {
		out.OutsideSCSCF = remote.Name
		if !assigned || missing == 0 && len(out.Contacts) == 0 {
			return out, nil
		}
	}
	if !assigned && st.External(sub.IMPI) {
		return api.User{}, unregistered(aor, refused, "switch its phone on, or ask the HSS with 'bellwether hss probe "+api.ShellQuote(sub.IMPI)+"'")
	}
	if !assigned {
		return api.User{}, unregistered(aor, refused, "register a phone with the credentials of "+sub.IMPI)
	}
	if missing > 0 && len(out.Contacts) == 0 {
		return api.User{}, silent(missing)
	}
	if len(out.Contacts) == 0 {
		single := !slices.ContainsFunc(sub.Identities, func(id state.Identity) bool { return id.Set != set })
		if w, err := s.Worker(ctx, sc.Serving); err == nil && !w.Connected {
			return out, api.Errorf(api.Unavailable, "%s is registered at %s, which is down", aor, sc.Serving).Advise("see 'bellwether status'")
		}
		if single {
			return out, unregistered(aor, refused, "its registration at "+sc.Serving+" has expired or was lost; its phone must re-register")
		}
		return out, unregistered(aor, refused, "another identity of "+sub.IMPI+" is registered; see 'bellwether subscriber show "+api.ShellQuote(sub.IMPI)+"'")
	}
	if refused.Why != "" {
		out.LastRefusal = &api.Refusal{At: refused.At, Cause: refused.Why}
	}
	for i := range out.Contacts {
		out.Contacts[i].Flow = flows[out.Contacts[i].URI]
	}
	return out, nil
}

// unregistered says that a subscriber is not registered and, where an S-CSCF
// knows it, why not.
func unregistered(aor string, refused rpc.Refusal, advice string) *api.Error {
	if refused.Why == "" {
		return api.Errorf(api.NotFound, "%s is not registered", aor).Advise(advice)
	}
	return api.Errorf(api.NotFound, "%s is not registered: its phone was refused at %s, because %s", aor, refused.At.Local().Format("2006-01-02 15:04:05 MST"), refused.Why).Advise(advice)
}

// silent is the error where nothing is known because workers do not answer.
func silent(missing int) error {
	return api.Errorf(api.Unavailable, "%d worker processes did not answer", missing).Advise("see 'bellwether worker list'")
}

// serves reports whether a worker serves a group of a kind.
func serves(st *state.State, worker string, k state.Kind) bool {
	for g := range st.Groups() {
		if g.Kind == k && g.Serving == worker {
			return true
		}
	}
	return false
}

// Handler serves src, which embeds this Backend. It answers from a state that holds
// what was done before the question, at whichever node.
// Where the leader does not tell in time, this node says what it knows.
func (s *Backend) Handler(src admin.Cluster, more ...admin.Route) http.Handler {
	h := admin.Handler(src, more...)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), catchUpWithin)
		_ = s.cfg.Controller.CatchUp(ctx)
		cancel()
		h.ServeHTTP(w, r)
	})
}
