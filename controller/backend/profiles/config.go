package profiles

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/ifc"
)

// Profiles returns all stored profiles as a configuration has them, by their owners.
func (a *Admin) Profiles() iter.Seq2[api.IFCOwner, api.ConfigProfile] {
	return func(yield func(api.IFCOwner, api.ConfigProfile) bool) {
		for stored := range a.State.Profiles() {
			if a.State.External(stored.Name) {
				continue
			}
			d := a.openStored(stored)
			p := inWords(d.profile())
			if !a.suffices(p, d) {
				text, _ := ifc.Indent(d.document.XML()) // it was parsed before it was stored
				p = api.ConfigProfile{XML: string(text)}
			}
			if !yield(d.owner, p) {
				return
			}
		}
	}
}

// openStored returns the draft of a profile. A subscription's owner is its first identity.
func (a *Admin) openStored(stored *state.Profile) *draft {
	if stored.Shared {
		return a.openShared(stored.Name)
	}
	document, _ := hss.Subscription(a.State, stored.Name)
	return &draft{owner: ownerOf(document.Profiles[0]), name: stored.Name, stored: stored, document: document}
}

// Owner returns the owner under which Profiles has, or would have, the profile of another.
func (a *Admin) Owner(owner api.IFCOwner) (api.IFCOwner, error) {
	d, err := a.open(owner)
	if err != nil {
		return owner, err
	}
	if d.document.PrivateID != "" {
		return ownerOf(d.document.Profiles[0]), nil
	}
	return d.owner, nil
}

// suffices reports whether the words of a profile say all that a draft has.
func (a *Admin) suffices(p api.ConfigProfile, d *draft) bool {
	said, err := a.compose(d, p)
	return err == nil && bytes.Equal(said.XML(), d.document.XML())
}

// compose returns the document that a profile of a configuration makes for a draft's owner.
func (a *Admin) compose(d *draft, p api.ConfigProfile) (*ifc.Document, error) {
	if p.XML != "" {
		return d.parseWhole(p)
	}
	profile, priority := ifc.Profile{SharedSets: p.UseSet}, 0
	for _, c := range p.Criteria {
		priority = *cmp.Or(c.Priority, new(priority+priorityStep))
		compiled, err := compile(api.NewIFC{
			Methods: c.Method, Cases: c.Case, Registrations: c.Registration, URIs: c.URI, Headers: c.Header, SDP: c.SDP,
			IFCAction: api.IFCAction{
				Server: c.Server, DefaultHandling: c.DefaultHandling, While: c.While, ServiceInfo: c.ServiceInfo,
				IncludeRegisterRequest: c.IncludeRegisterRequest, IncludeRegisterResponse: c.IncludeRegisterResponse,
			},
		}, priority)
		if err != nil {
			return nil, err
		}
		profile.Criteria = profile.Criteria.Merge(ifc.List{compiled})
	}
	document := &ifc.Document{PrivateID: d.name}
	switch d.owner.Kind {
	case api.IFCOfUser:
		sub, _ := a.State.Subscription(d.name)
		for _, id := range sub.Identities {
			profile.Identities = append(profile.Identities, ifc.Identity{URI: id.URI, Barred: id.Barred})
		}
	case api.IFCOfPSI:
		id, err := ifc.NewPSI(d.owner.Name)
		if err != nil {
			return nil, invalid(err)
		}
		document.PrivateID, profile.Identities = id.URI, []ifc.Identity{id}
	default:
		document.PrivateID = ""
	}
	document.Profiles = []ifc.Profile{profile}
	return document, nil
}

// parseWhole reads the XML of a profile, which must be that of the draft's owner.
func (d *draft) parseWhole(p api.ConfigProfile) (*ifc.Document, error) {
	if len(p.Criteria)+len(p.UseSet) > 0 {
		return nil, api.Errorf(api.Invalid, "there is both XML and other fields").Advise("give one of the two")
	}
	document, err := ifc.Parse([]byte(p.XML))
	switch {
	case err != nil:
		return nil, api.Errorf(api.Invalid, "in the XML: %v", err)
	case d.document.PrivateID == "" && document.PrivateID == "":
	case !slices.Contains(identities(document), d.owner.Name), d.owner.Kind == api.IFCOfUser && document.PrivateID != d.name:
		return nil, api.Errorf(api.Invalid, "the XML is not that of %s", d.owner).Advise("write it as 'bellwether ifc export" + d.owner.Flag() + "' prints it")
	}
	return document, nil
}

// PutProfile replaces all criteria of an owner, in one command. An empty profile removes them, and a PSI.
func (a *Admin) PutProfile(ctx context.Context, owner api.IFCOwner, p api.ConfigProfile) (api.IFCChange, error) {
	d, err := a.open(owner)
	if err != nil {
		return api.IFCChange{}, err
	}
	document, err := a.compose(d, p)
	if err != nil {
		return api.IFCChange{}, err
	}
	if d.stored == nil && document.PrivateID != "" {
		d.name = document.PrivateID
	}
	var list api.IFCList
	if d.document, d.index = document, 0; p.XML == "" && len(p.Criteria)+len(p.UseSet) == 0 && owner.Kind == api.IFCOfPSI {
		document.Profiles = nil
	}
	for _, profile := range document.Profiles {
		for _, c := range profile.Criteria {
			list.Criteria = append(list.Criteria, owned{c, d.owner}.describe())
		}
	}
	cmd, err := a.command(d)
	if err != nil {
		return api.IFCChange{}, err
	}
	after := *a // a listed server is trusted once it has its criterion
	after.State, _ = a.State.Apply(a.State.Index()+1, []state.Command{cmd})
	change := api.IFCChange{Text: fmt.Sprintf("the profile of %s has %d criteria", d.owner, len(list.Criteria)), Warnings: after.serverWarnings(ctx, list.Criteria)}
	return a.commit(ctx, cmd, "ifc import", d.owner.String(), change)
}

// inWords is the reverse of compose, for the criteria that ifc add can make.
func inWords(profile *ifc.Profile) api.ConfigProfile {
	p, priority := api.ConfigProfile{UseSet: profile.SharedSets}, 0
	for _, c := range profile.Criteria {
		action := owned{Criterion: c}.describe().IFCAction
		words := api.ConfigCriterion{
			Server: action.Server, While: action.While, ServiceInfo: action.ServiceInfo,
			IncludeRegisterRequest: action.IncludeRegisterRequest, IncludeRegisterResponse: action.IncludeRegisterResponse,
		}
		if c.Server.Terminate {
			words.DefaultHandling = terminateSession
		}
		if c.Priority != priority+priorityStep {
			words.Priority = new(c.Priority)
		}
		for _, s := range c.SPTs {
			addCondition(&words, s)
		}
		words.Case = strings.NewReplacer("orig-registered,orig-unregistered", "orig", "term-registered,term-unregistered", "term").Replace(words.Case)
		p.Criteria, priority = append(p.Criteria, words), c.Priority
	}
	return p
}

func addCondition(c *api.ConfigCriterion, s ifc.SPT) {
	not := ""
	if s.Negated {
		not = "not "
	}
	alternative := func(list *string, word string) {
		if *list == "" {
			*list = not + word
		} else {
			*list += "," + word
		}
	}
	switch s.Kind {
	case ifc.Method:
		alternative(&c.Method, s.Name)
		for _, kind := range s.Registrations {
			c.Registration = strings.TrimPrefix(c.Registration+","+api.RegistrationTypes()[kind], ",")
		}
	case ifc.Case:
		alternative(&c.Case, api.SessionCases()[s.Case])
	case ifc.RequestURI:
		c.URI = append(c.URI, not+s.Content)
	case ifc.SIPHeader:
		c.Header = append(c.Header, not+strings.TrimSuffix(s.Name+": "+s.Content, ": "))
	case ifc.SessionDescription:
		c.SDP = append(c.SDP, not+strings.TrimSuffix(s.Name+"="+s.Content, "="))
	}
}
