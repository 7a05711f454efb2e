package people

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/tui/form"
	"bellwether/tui/services"
	"bellwether/tui/view"
	"bellwether/tui/voicemail"
)

// Names of the fields.
const (
	impi       = "impi"
	identities = "identities"
	realm      = "realm"
	password   = "password"
	again      = "again"
	stored     = "stored"
	simK       = "k"
	simOPc     = "opc"
	simAMF     = "amf"
)

const (
	both       = "MD5 and SHA-256"
	onlyMD5    = "MD5 only"
	onlySHA256 = "SHA-256 only"
)

// credentialFields are the password, and on request the identities and the SIM. A user of an
// outside HSS has those there.
func credentialFields(s api.Subscriber) []form.Field {
	if s.External {
		return nil
	}
	const stays = "unchanged"
	secret, sim := "none", "none"
	switch {
	case s.IMPI == "":
		secret = "empty: a strong one is made"
	case len(s.UserNames) == 1:
		secret = stays + "; a new one enables the user name " + provisioning.MissingUserName(s)
	case len(s.Algorithms) > 0:
		secret = stays
	}
	if s.AKA != nil {
		sim = stays
	}
	requested := func(v form.Values) bool { return v[ims] == show }
	return []form.Field{
		{Name: password, Label: "Password", Hint: secret, Secret: true},
		{Name: again, Label: "Repeat password", Secret: true, If: func(v form.Values) bool { return v[password] != "" }},
		{Name: ims, Label: "IMPI and SIM", Value: hide, Choice: []string{hide, show}},
		{Name: impi, Label: "IMPI", Hint: "NUMBER@domain", If: func(v form.Values) bool { return requested(v) && s.IMPI == "" }},
		{Name: identities, Label: "Identities", Value: provisioning.Notation(s.Identities), List: true, If: requested,
			Hint: "sip:NUMBER@domain; | starts a new set, ! bars one"},
		{Name: realm, Label: "Realm", Value: s.Realm, Hint: "domain of the IMPI", If: requested},
		{Name: stored, Label: "Stored as", Value: choice(s.Algorithms), Choice: []string{both, onlyMD5, onlySHA256}, If: requested},
		{Name: simK, Label: "SIM: K", Hint: sim, Secret: true, If: requested},
		{Name: simOPc, Label: "SIM: OPc", Hint: "or OP= and the operator's OP", Secret: true, If: requested},
		{Name: simAMF, Label: "SIM: AMF", Hint: provisioning.DefaultAMF, If: requested},
	}
}

// read makes a subscriber of what is written, or says what is wrong with it by field.
// old is the one that is changed; zero: it is a new one, of the domain if he names none.
func read(v form.Values, old api.Subscriber, domain string) (api.NewSubscriber, map[string]string) {
	faults := map[string]string{}
	blame := func(field string, err error) {
		if err != nil && faults[field] == "" {
			faults[field] = err.Error()
		}
	}
	// One after the other takes its place in a subscriber that is good.
	s := api.NewSubscriber{IMPI: "a@b", Realm: "b", Identities: []api.Identity{{URI: "sip:a@b"}}, Keep: true, Was: old.Revision}
	named := number
	if strings.TrimSpace(v[impi]) != "" {
		named = impi
	}
	switch s.IMPI = old.IMPI; {
	case old.External:
		return s, faults
	case strings.TrimSpace(v[named]) == "":
		return s, map[string]string{number: "enter the number that colleagues dial"}
	case s.IMPI == "":
		s.IMPI = api.QualifiedIMPI(strings.TrimSpace(v[named]), domain)
	}
	if blame(named, s.Check()); len(faults) > 0 {
		return s, faults
	}
	if s.Realm = strings.TrimSpace(v[realm]); s.Realm == "" {
		s.Realm = provisioning.RealmOf(s.IMPI)
	}
	if blame(realm, s.Check()); len(faults) > 0 {
		return s, faults
	}
	var err error
	s.Identities, err = provisioning.Identities(v[identities], cmp.Or(api.QualifiedIMPI(strings.TrimSpace(v[number]), domain), s.IMPI))
	if blame(identities, err); err == nil {
		blame(identities, s.Check())
	}
	switch {
	case v[password] != v[again]:
		faults[again] = "the passwords do not match"
	case v[password] != "":
		algorithms(v[stored]).SetPassword(&s, v[password])
	case len(old.Algorithms) > 0 && (s.Realm != old.Realm || v[stored] != choice(old.Algorithms)):
		faults[password] = "enter the password again: its hash depends on the realm and algorithms"
	}
	switch {
	case v[simK]+v[simOPc] == "" && strings.TrimSpace(v[simAMF]) != "":
		faults[simK] = "enter K and OPc too: the AMF is stored with them"
	case v[simK]+v[simOPc] != "":
		sim := provisioning.USIM{K: strings.TrimSpace(v[simK]), AMF: strings.TrimSpace(v[simAMF])}
		sim.OPc, sim.OP = provisioning.OPcOrOP(v[simOPc])
		if s.AKA, err = sim.Keys(s.IMPI); err != nil {
			field := simOPc
			if _, ok := provisioning.Key(sim.K); !ok {
				field = simK
			} else if _, err := provisioning.AMF(sim.AMF); err != nil {
				field = simAMF
			}
			blame(field, err)
		}
	}
	s.Keep = old.IMPI != ""
	return s, faults
}

// choice is how a password is stored.
func choice(algorithms []string) string {
	if len(algorithms) != 1 {
		return both
	}
	return map[string]string{"MD5": onlyMD5, "SHA-256": onlySHA256}[algorithms[0]]
}

func algorithms(choice string) (a provisioning.Algorithms) {
	switch choice {
	case onlyMD5:
		_ = a.Set("MD5") // it is one
	case onlySHA256:
		_ = a.Set("SHA-256")
	}
	return a
}

// storeCredentials sends the identities and secrets of a stored user, if the form changes any. Only
// hashes of the password leave here.
func storeCredentials(ctx context.Context, c *api.Client, v form.Values, old record, domain string) ([]string, error) {
	s, _ := read(v, old.Subscriber, domain)
	if old.External || !s.HasPassword() && s.AKA == nil && s.Realm == old.Realm && v[identities] == provisioning.Notation(old.Identities) {
		return nil, nil
	}
	result, err := c.PutSubscriber(ctx, s, true)
	var e *api.Error
	switch {
	case errors.As(err, &e) && e.Code == api.Conflict:
		if now, missing := load(ctx, c, s.IMPI); missing == nil && now.Revision != old.Revision {
			return nil, form.Changed{Spec: edit(now, domain), Err: changed(old.Subscriber, now.Subscriber)}
		}
		return nil, form.Fault{Field: identities, Text: e.Message}
	case err != nil:
		return nil, err
	}
	return slices.Concat(result.Warnings, remarks(ctx, c, s, domain)), nil
}

// remarks says what may not have been meant about a subscriber that is stored.
func remarks(ctx context.Context, c *api.Client, s api.NewSubscriber, domain string) []string {
	all := []string{provisioning.ShortNameWarning(ctx, c, s), provisioning.IMSIWarning(s)}
	if !slices.ContainsFunc(s.Identities, func(id api.Identity) bool { return strings.HasSuffix(strings.ToLower(id.URI), "@"+domain) }) {
		all = append(all, "no phone can register: none of the identities is of the domain "+domain)
	}
	return without(all, []string{""})
}

// changed says that a subscriber is not the one any more whom somebody has changed.
func changed(old, now api.Subscriber) error {
	differs := "the new values are shown beside the fields"
	if old.Revision = now.Revision; reflect.DeepEqual(old, now) {
		differs = "the password or SIM has changed"
	}
	return api.Errorf(api.Conflict, "Somebody else changed %s meanwhile: %s.", now.IMPI, differs).Advise("Your changes are not saved. Review them and save again.")
}

// Remove is the form that takes a subscriber away, named by his IMPI or an identity, and
// says who loses what.
func Remove(who string) form.Form {
	const name = "name"
	return form.New(form.Spec{
		Title: "remove " + who, Verb: "remove", Changes: api.Administrator,
		Note:   who + " will no longer be able to register. Calls end, except emergency calls. Only a backup undoes this.",
		Fields: []form.Field{{Name: name, Label: "Type the user"}},
		About:  func(ctx context.Context, c *api.Client) (string, error) { return losses(ctx, c, who) },
		Check: func(v form.Values) map[string]string {
			if v[name] != who {
				return map[string]string{name: "this is not " + who}
			}
			return nil
		},
		Send: func(ctx context.Context, c *api.Client, _ form.Values) (any, error) {
			sub, err := c.Subscriber(ctx, who)
			if err != nil {
				return nil, err
			}
			return sub.IMPI + " is removed", c.RemoveSubscriber(ctx, sub.IMPI)
		},
	})
}

// losses says what goes with a subscriber.
func losses(ctx context.Context, c *api.Client, name string) (string, error) {
	p, err := look(ctx, c, name)
	if err != nil {
		return "", err
	}
	if p.sub.IMPI == "" {
		return "", api.Errorf(api.NotFound, "there is no subscriber %s", name)
	}
	text := "Deletes the credentials, " + secrets(p.sub) + ", and the identities"
	for _, id := range p.sub.Identities {
		text += " " + id.URI
	}
	if note := voicemail.SetAsideNote(p.sub); note != "" {
		text += "; " + note
	}
	for _, line := range services.References(ctx, c, p.sub.IMPI).Lines() {
		text += "\n" + line
	}
	if p.absent != nil {
		return text + "\nNot registered now.", nil
	}
	return text + fmt.Sprintf("\nREGISTERED NOW with %s, which will get no calls; %s in progress.", count(len(p.user.Contacts), "phone"), count(len(p.calls), "call")), nil
}

func count(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// changes are the keys that change subscribers.
func (s Subscribers) changes(c *view.Context) []view.Key {
	sub, ok := s.list.Chosen(c)
	off := ""
	if !ok {
		off = "no subscriber is selected"
	}
	opens := func(f func() view.Screen) func() (view.Screen, []view.Ask) {
		return func() (view.Screen, []view.Ask) { return s, []view.Ask{view.Open{Screen: f(), Modal: true}} }
	}
	return []view.Key{
		{On: []string{"a"}, Help: "add", Hint: true, Role: api.Administrator, Do: opens(func() view.Screen { return add(c.Status) })},
		{On: []string{"e"}, Help: "edit", Hint: true, Role: api.Administrator, Off: off, Do: func() (view.Screen, []view.Ask) { return s, []view.Ask{loadForm(sub.IMPI)} }},
		{On: []string{"d"}, Help: "remove", Hint: true, Role: api.Administrator, Off: off, Do: opens(func() view.Screen { return Remove(sub.IMPI) })},
		{On: []string{"i"}, Help: "import a file", Hint: true, Role: api.Administrator, Off: c.NoFiles, Do: opens(func() view.Screen { return choose() })},
		{On: []string{"x"}, Help: "export to a file", Off: c.NoFiles, Do: opens(func() view.Screen { return exportForm() })},
	}
}
