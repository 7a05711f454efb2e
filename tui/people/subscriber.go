package people

import (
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

// add is the form of a new subscriber.
func add(domain string) form.Form {
	if domain == "" {
		domain = "example.org"
	}
	return form.New(form.Spec{
		Title: "new subscriber", Verb: "add", Changes: api.Administrator,
		Fields: append([]form.Field{
			{Name: impi, Label: "IMPI", Hint: "alice@" + domain},
			{Name: identities, Label: "Identities", Hint: "sip:IMPI; space-separated, | starts a new set, ! bars one"},
			{Name: realm, Label: "Realm", Hint: "domain of the IMPI"},
		}, secretFields("", "", both)...),
		Check: func(v form.Values) map[string]string { _, faults := read(v, api.Subscriber{}, domain); return faults },
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			return store(ctx, c, v, api.Subscriber{}, domain)
		},
	})
}

// edit is the form that changes a subscriber; what is left empty of the secrets stays.
func edit(s api.Subscriber, domain string) form.Spec {
	const stays = "unchanged"
	hints := [2]string{"none", "none"}
	if len(s.Algorithms) > 0 {
		hints[0] = stays
	}
	if len(s.UserNames) == 1 {
		hints[0] = stays + "; a new one enables the user name " + provisioning.MissingUserName(s)
	}
	if s.AKA != nil {
		hints[1] = stays
	}
	return form.Spec{
		Title: "edit subscriber", Verb: "save", Changes: api.Administrator,
		Fields: append([]form.Field{
			{Name: impi, Label: "IMPI", Value: s.IMPI, Fixed: true},
			{Name: identities, Label: "Identities", Value: provisioning.Notation(s.Identities), Hint: "sip:IMPI", List: true},
			{Name: realm, Label: "Realm", Value: s.Realm, Hint: "domain of the IMPI"},
		}, secretFields(hints[0], hints[1], choice(s.Algorithms))...),
		Check: func(v form.Values) map[string]string { _, faults := read(v, s, domain); return faults },
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			return store(ctx, c, v, s, domain)
		},
	}
}

func secretFields(secret, sim, algorithms string) []form.Field {
	return []form.Field{
		{Name: password, Label: "Password", Hint: secret, Secret: true},
		{Name: again, Label: "Repeat password", Secret: true},
		{Name: stored, Label: "Stored as", Value: algorithms, Choice: []string{both, onlyMD5, onlySHA256}},
		{Name: simK, Label: "SIM: K", Hint: sim, Secret: true},
		{Name: simOPc, Label: "SIM: OPc", Hint: "or OP= and the operator's OP", Secret: true},
		{Name: simAMF, Label: "SIM: AMF", Hint: provisioning.DefaultAMF},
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
	if s.IMPI = old.IMPI; s.IMPI == "" {
		s.IMPI = api.QualifiedIMPI(strings.TrimSpace(v[impi]), domain)
	}
	if blame(impi, s.Check()); len(faults) > 0 {
		return s, faults
	}
	if s.Realm = strings.TrimSpace(v[realm]); s.Realm == "" {
		s.Realm = provisioning.RealmOf(s.IMPI)
	}
	if blame(realm, s.Check()); len(faults) > 0 {
		return s, faults
	}
	var err error
	s.Identities, err = provisioning.Identities(v[identities], s.IMPI)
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
	if s.Keep = old.IMPI != ""; !s.Keep && !s.HasPassword() && s.AKA == nil && len(faults) == 0 {
		faults[password] = "enter a password, or K and OPc of a SIM"
	}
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

// store sends what is written; only hashes of the password leave here.
func store(ctx context.Context, c *api.Client, v form.Values, old api.Subscriber, domain string) (any, error) {
	s, _ := read(v, old, domain)
	result, err := c.PutSubscriber(ctx, s, s.Keep)
	var e *api.Error
	switch {
	case errors.As(err, &e) && e.Code == api.Conflict && !s.Keep:
		if _, missing := c.Subscriber(ctx, s.IMPI); missing == nil {
			return nil, form.Fault{Field: impi, Text: s.IMPI + " already exists; press e in the list to edit it"}
		}
		return nil, form.Fault{Field: identities, Text: e.Message}
	case errors.As(err, &e) && e.Code == api.Conflict:
		if now, missing := c.Subscriber(ctx, s.IMPI); missing == nil && now.Revision != old.Revision {
			return nil, form.Changed{Spec: edit(now, domain), Err: changed(old, now)}
		}
		return nil, form.Fault{Field: identities, Text: e.Message}
	case err != nil:
		return nil, err
	}
	said := s.IMPI + " is stored"
	if !slices.ContainsFunc(s.Identities, func(id api.Identity) bool { return strings.HasSuffix(strings.ToLower(id.URI), "@"+domain) }) {
		said += ", but no phone can register: none of the identities is of the domain " + domain
	}
	for _, warning := range append(result.Warnings, provisioning.ShortNameWarning(ctx, c, s), provisioning.IMSIWarning(s)) {
		if warning != "" {
			said += "; " + warning
		}
	}
	return said, nil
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
		Note:   who + " will no longer be able to register. Calls end, except emergency calls. This cannot be undone.",
		Fields: []form.Field{{Name: name, Label: "Type the IMPI"}},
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
	if note := services.TargetNote(ctx, c, p.sub.IMPI); note != "" {
		text += "\n" + note + "."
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
	domain := c.Status.Domain
	return []view.Key{
		{On: []string{"a"}, Help: "add", Hint: true, Role: api.Administrator, Do: opens(func() view.Screen { return add(domain) })},
		{On: []string{"e"}, Help: "edit", Hint: true, Role: api.Administrator, Off: off, Do: opens(func() view.Screen { return form.New(edit(sub, domain)) })},
		{On: []string{"d"}, Help: "remove", Hint: true, Role: api.Administrator, Off: off, Do: opens(func() view.Screen { return Remove(sub.IMPI) })},
		{On: []string{"i"}, Help: "import a file", Hint: true, Role: api.Administrator, Off: c.NoFiles, Do: opens(func() view.Screen { return choose() })},
		{On: []string{"x"}, Help: "export to a file", Off: c.NoFiles, Do: opens(func() view.Screen { return exportForm() })},
	}
}
