// Package profiles implements the admin API's operations on filter criteria: list, add,
// remove, import, export and check.
//
// It works on one version of the cluster state, and reaches the cluster and DNS only through
// the fields of an Admin. It does not route requests; the S-CSCF does.
//
// Invariant: a profile changes in one command, which is refused if the profile was changed
// meanwhile. Failure mode: wrong input gives an *api.Error and changes nothing.
package profiles

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/ifc"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/routing/locate"
	"bellwether/cscf/service/dialplan"
)

// Admin is an api.IFCSource for one request.
type Admin struct {
	State *state.State
	Home  home.Network
	DNS   locate.DNS

	Identity   func(name string) (string, error) // the canonical identity that an operator means
	Propose    func(context.Context, state.Command) error
	SetServers func(ctx context.Context, old, servers string) error   // changes state.TrustedServersSetting
	Record     func(ctx context.Context, what, target, detail string) // writes the audit log
}

// draft is an editable copy of an owner's document.
type draft struct {
	owner    api.IFCOwner   // canonical
	name     string         // of the state.Profile
	stored   *state.Profile // nil: there is none
	document *ifc.Document
	index    int // of the owner's profile
}

func (d *draft) profile() *ifc.Profile { return &d.document.Profiles[d.index] }

// open returns an owner's draft, which is empty for a new set or PSI.
func (a *Admin) open(owner api.IFCOwner) (*draft, error) {
	switch owner.Kind {
	case api.IFCOfAll:
		return a.openShared(state.AllSubscribers), nil
	case api.IFCOfSet:
		n, err := strconv.ParseUint(owner.Name, 10, 31)
		if err != nil {
			return nil, api.Errorf(api.Invalid, "%.40q is not the number of a shared set", owner.Name).Advise("write one such as 1")
		}
		return a.openShared(strconv.FormatUint(n, 10)), nil
	case api.IFCOfPSI:
		return a.openPSI(owner.Name)
	case api.IFCOfUser:
		aor, err := a.Identity(owner.Name)
		if err != nil {
			return nil, err
		}
		impi, ok := a.State.IMPI(aor)
		if !ok {
			return nil, api.Errorf(api.NotFound, "no subscriber has the identity %.80s", aor).Advise("list them with 'bellwether subscriber list'")
		}
		return a.openSubscription(impi, api.IFCOwner{Kind: owner.Kind, Name: aor}), nil
	}
	return nil, api.Errorf(api.Invalid, "the kind of owner is %.40q", owner.Kind).Advise("write user, set, all or psi")
}

// openExisting is open for a set or PSI that must exist.
func (a *Admin) openExisting(owner api.IFCOwner) (*draft, error) {
	d, err := a.open(owner)
	if err != nil || d.stored != nil || owner.Kind == api.IFCOfUser || owner.Kind == api.IFCOfAll {
		return d, err
	}
	advice := "see 'bellwether ifc list'"
	if wildcard, p := a.State.MatchPSI(d.owner.Name); p != nil {
		advice = "name the wildcard that covers it, " + api.ShellQuote(wildcard)
	}
	return nil, api.Errorf(api.NotFound, "there is no %s", d.owner).Advise(advice)
}

// openServing is openExisting, but takes an identity for the wildcarded PSI that covers it.
func (a *Admin) openServing(owner api.IFCOwner) (*draft, error) {
	if d, err := a.open(owner); err == nil && owner.Kind == api.IFCOfPSI && d.stored == nil {
		if wildcard, p := a.State.MatchPSI(d.owner.Name); p != nil {
			owner.Name = wildcard
		}
	}
	return a.openExisting(owner)
}

func (a *Admin) openShared(name string) *draft {
	owner := api.IFCOwner{Kind: api.IFCOfSet, Name: name}
	if name == state.AllSubscribers {
		owner = api.IFCOwner{Kind: api.IFCOfAll}
	}
	stored := a.State.SharedProfile(name)
	return &draft{owner: owner, name: name, stored: stored, document: hss.Document(stored)}
}

func (a *Admin) openSubscription(impi string, owner api.IFCOwner) *draft {
	d := &draft{owner: owner, name: impi, stored: a.State.Profile(impi)}
	d.document, _ = hss.Subscription(a.State, impi)
	d.index, _ = d.document.Find(owner.Name)
	return d
}

func (a *Admin) openPSI(name string) (*draft, error) {
	switch fixed, _, _ := strings.Cut(name, "!"); {
	case strings.Contains(fixed, ":"):
	case strings.Contains(name[strings.LastIndex(name, "!")+1:], "@"):
		name = "sip:" + name
	case strings.HasPrefix(name, "+"):
		name = "tel:" + name
	default:
		name = "sip:" + name + "@" + a.Home.Domain
	}
	id, err := ifc.NewPSI(name)
	if err != nil {
		return nil, invalid(err)
	}
	owner := api.IFCOwner{Kind: api.IFCOfPSI, Name: id.URI}
	if stored := a.State.PSI(id.URI); stored != nil {
		return a.openSubscription(stored.Name, owner), nil
	}
	if !a.reachable(id.URI) {
		return nil, api.Errorf(api.Invalid, "%s is not in the domain %s", id.URI, a.Home.Domain).Advise("write the name or number alone")
	}
	document := &ifc.Document{PrivateID: id.URI, Profiles: []ifc.Profile{{Identities: []ifc.Identity{id}}}}
	return &draft{owner: owner, name: id.URI, document: document}, nil
}

// reachable reports whether an I-CSCF looks an identity up.
func (a *Admin) reachable(uri string) bool {
	return strings.HasPrefix(uri, "tel:") || strings.HasSuffix(uri, "@"+a.Home.Domain)
}

// command returns the command that stores a draft, if the state would accept it.
func (a *Admin) command(d *draft) (state.Command, error) {
	if d.owner.Kind == api.IFCOfSet && len(d.profile().SharedSets) > 0 {
		return state.Command{}, api.Errorf(api.Invalid, "a shared set cannot use another set").Advise("give both sets to the user")
	}
	put, err := hss.PutDocument(d.name, d.document)
	if err != nil {
		return state.Command{}, invalid(err)
	}
	if put.IfRevision = true; d.stored != nil {
		put.Profile.Revision = d.stored.Revision
	}
	cmd := state.Command{PutProfile: put}
	return cmd, a.dryRun(cmd)
}

func (a *Admin) dryRun(cmd state.Command) error {
	_, results := a.State.Apply(a.State.Index()+1, []state.Command{cmd})
	err := results[0].Check()
	if errors.Is(err, &state.Error{Code: state.Conflict}) {
		return api.Errorf(api.Conflict, "%v", err)
	}
	return invalid(err)
}

// commit proposes a command and records the change, also if the client goes away meanwhile.
func (a *Admin) commit(ctx context.Context, cmd state.Command, what, target string, change api.IFCChange) (api.IFCChange, error) {
	if err := a.Propose(context.WithoutCancel(ctx), cmd); err != nil {
		return api.IFCChange{}, err
	}
	a.Record(ctx, what, target, change.Text)
	change.Warnings = append(change.Warnings, a.emergencyWarnings(cmd)...)
	return change, nil
}

// emergencyWarnings says what the identities of a command, such as a PSI, do to emergency calls.
func (a *Admin) emergencyWarnings(cmd state.Command) []string {
	next, _ := a.State.Apply(a.State.Index()+1, []state.Command{cmd})
	n := dialplan.Network{Domain: a.Home.Domain}
	return n.Access(next).Since(n.Access(a.State))
}

func invalid(err error) error {
	if err == nil {
		return nil
	}
	return api.Errorf(api.Invalid, "%v", err)
}
