package people

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
	"bellwether/tui/voicemail"
)

// Names of the fields that come first.
const (
	number        = "number"
	userName      = "name"
	mailbox       = "mailbox"
	email         = "email"
	publicNumbers = "public numbers"
	class         = "class"
	site          = "site"
	ims           = "ims"
	emergencyID   = "emergency id"
	networks      = "networks"
)

const (
	no, yes      = "no", "yes"
	hide, show   = "hide", "show"
	defaultClass = "default"

	saveWithin = 30 * time.Second // a first mailbox starts workers
)

// record is a user as the form shows it. It is zero for a new one.
type record struct {
	api.Subscriber
	mailbox bool
	email   []string
	numbers []string
	class   string   // "": the default
	sites   []string // of a ring

	emergencyID string
	networks    string // as in the form; "": any
}

// load adds the details to a subscriber.
func load(ctx context.Context, c *api.Client, name string) (r record, err error) {
	if r.Subscriber, err = c.Subscriber(ctx, name); err != nil {
		return r, err
	}
	services, err := servicesOf(ctx, c, r.IMPI)
	if services.Line == nil {
		return r, err
	}
	r.numbers, r.mailbox = services.Line.PublicNumbers, services.Line.MailboxSeconds > 0
	if caller := services.Line.Caller; caller.OwnClass {
		r.class = caller.Class
	}
	r.emergencyID = services.Line.Caller.EmergencyCallerID
	r.networks = strings.Join(services.Line.Caller.Networks, ", ")
	if r.mailbox {
		box, _ := c.Mailbox(ctx, r.IMPI) // without its worker, the rest can still be changed
		r.email = box.Email
	}
	return r, nil
}

func (r record) fields() []form.Field {
	first := form.Field{Name: number, Label: "Number", Hint: "such as 21, or alice"}
	if r.IMPI != "" {
		first.Value, first.Fixed = r.IMPI, true
	}
	return slices.Concat([]form.Field{
		first,
		{Name: userName, Label: "Name", Value: r.Name, Hint: "such as Front desk"},
		{Name: mailbox, Label: "Mailbox", Value: map[bool]string{false: no, true: yes}[r.mailbox], Choice: []string{no, yes}},
		{Name: email, Label: "E-mail", Value: strings.Join(r.email, ", "), Hint: "addresses that get its messages", List: true, If: func(v form.Values) bool { return v[mailbox] == yes }},
		{Name: publicNumbers, Label: "Public numbers", Value: strings.Join(r.numbers, ", "), Hint: "that ring the user", List: true},
		{Name: class, Label: "May call", Value: cmp.Or(r.class, defaultClass), Choice: append([]string{defaultClass}, api.CallClasses()...)},
		{Name: site, Label: "Site", Value: r.Site, Choice: r.sites, If: func(form.Values) bool { return len(r.sites) > 1 }},
	}, credentialFields(r.Subscriber), []form.Field{
		{Name: emergencyID, Label: "Emergency id", Value: r.emergencyID, Hint: "the usual caller id"},
		{Name: networks, Label: "Networks", Value: r.networks, Hint: "any; private or 192.0.2.0/24", List: true},
	})
}

// change returns what the fields change of the name and the details.
func (r record) change(v form.Values) (u api.SubscriberUpdate) {
	if name := provisioning.TypedName(v[userName]); name != r.Name {
		u.Name, u.NoName = name, name == ""
	}
	switch addresses := voicemail.SplitList(v[email]); {
	case v[mailbox] == no:
		u.Details.RemoveMailbox = r.mailbox
	case !slices.Equal(addresses, r.email):
		u.Details.Mailbox = &api.MailboxChange{Email: addresses}
	case !r.mailbox:
		u.Details.Mailbox = &api.MailboxChange{}
	}
	var numbers []string
	for n := range strings.FieldsFuncSeq(v[publicNumbers], func(r rune) bool { return r == ',' || r == ';' }) {
		if n = strings.TrimSpace(n); n != "" {
			numbers = append(numbers, n)
		}
	}
	u.Details.PublicNumbers, u.Details.RemovePublicNumbers = without(numbers, r.numbers), without(r.numbers, numbers)
	u.Details.Caller = r.callerChange(v)
	if len(r.sites) > 1 && (v[site] != r.Site || r.IMPI == "") {
		u.Details.Site = v[site]
	}
	return u
}

// callerChange returns nil if the fields change nothing of the class, the emergency caller id and the networks.
func (r record) callerChange(v form.Values) *api.CallerChange {
	var c api.CallerChange
	if v[class] != cmp.Or(r.class, defaultClass) {
		c.Class = v[class]
	}
	if text := strings.TrimSpace(v[emergencyID]); text != r.emergencyID {
		c.EmergencyCallerID = cmp.Or(text, "default")
	}
	if text := strings.TrimSpace(v[networks]); text != r.networks {
		c.Networks = cmp.Or(text, api.AnyNetwork)
	}
	if c == (api.CallerChange{}) {
		return nil
	}
	return &c
}

// in returns the record with the sites that a status has. A new user is at that of the PN which answers.
func (r record) in(st api.Status) record {
	if st.Ring == nil {
		return r
	}
	for _, pn := range st.Ring.PNs {
		if r.IMPI == "" && pn.Address == st.Ring.Self {
			r.Site = pn.Site
		}
		r.sites = append(r.sites, pn.Site)
	}
	r.sites = slices.Compact(slices.Sorted(slices.Values(append(r.sites, r.Site))))
	return r
}

func without(all, others []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(others, s) })
}

func (r record) check(domain string) func(form.Values) map[string]string {
	return func(v form.Values) map[string]string {
		_, faults := read(v, r.Subscriber, domain)
		if err := api.CheckName(provisioning.TypedName(v[userName])); err != nil {
			faults[userName] = err.Error()
		}
		if _, err := api.ParseNetworks(cmp.Or(strings.TrimSpace(v[networks]), api.AnyNetwork)); err != nil {
			faults[networks] = err.Error()
		}
		return faults
	}
}

// added is the result of the form of a new user.
type added struct {
	said    string
	account provisioning.Account
}

// add is the form of a new user.
func add(st api.Status) form.Form {
	domain := cmp.Or(st.Domain, "example.org")
	blank := record{}.in(st)
	return form.New(form.Spec{
		Title: "new user", Verb: "add", Changes: api.Administrator, Within: saveWithin,
		Fields: blank.fields(), Check: blank.check(domain),
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			u := blank.change(v)
			s, _ := read(v, api.Subscriber{}, domain)
			s.Name = u.Name
			u.NewSubscriber = s
			result, made, err := provisioning.AddUser(ctx, c, u, algorithms(v[stored]))
			if err != nil {
				return nil, err
			}
			said := slices.Concat([]string{provisioning.Label(s.IMPI, s.Name) + " is added"}, provisioning.Notes(result), remarks(ctx, c, s, domain))
			return added{strings.Join(said, "; "), provisioning.AccountOf(st, s.IMPI, s.Identities, made, u.Details.Site)}, nil
		},
		Done: func(result any) []view.Ask {
			a := result.(added)
			if a.account.Password == "" {
				return []view.Ask{view.Close{}, view.Say{Text: a.said}}
			}
			return []view.Ask{view.Close{}, view.Open{Screen: a, Modal: true}}
		},
	})
}

// Title is its name.
func (added) Title() string { return "enter this in the phone" }

// Keys close it.
func (a added) Keys(*view.Context) []view.Key {
	return []view.Key{{On: []string{"enter"}, Help: "close", Hint: true, Do: func() (view.Screen, []view.Ask) { return a, []view.Ask{view.Close{}} }}}
}

// Update changes nothing.
func (a added) Update(*view.Context, view.Msg) (view.Screen, []view.Ask) { return a, nil }

// View draws the account first, so that a small window has the password.
func (a added) View(_ *view.Context, w, h int) []string {
	var rows []view.Property
	for _, row := range a.account.Rows() {
		rows = append(rows, view.Prop(row[0], row[1]))
	}
	lines := slices.Concat(view.Properties(w, rows...), []string{""}, draw.Paragraph(draw.Normal, a.said+". The password is not shown again.", w))
	return draw.Crop(lines, w, min(h, len(lines)))
}

// edit is the form that changes a user; what is left empty of the secrets stays.
func edit(r record, domain string) form.Spec {
	return form.Spec{
		Title: "edit user", Verb: "save", Changes: api.Administrator, Within: saveWithin,
		Fields: r.fields(), Check: r.check(domain),
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			u := r.change(v)
			u.IMPI, u.Intent = r.IMPI, api.SetUser
			changed := u.Name != "" || u.NoName || !u.Details.IsZero()
			if changed {
				if _, err := c.MergeUser(ctx, u, true); err != nil {
					return nil, err
				}
			}
			notes, err := storeCredentials(ctx, c, v, r, domain)
			if changed && err == nil {
				var more []string
				more, err = provisioning.SetUser(ctx, c, u)
				notes = append(notes, more...)
			}
			return strings.Join(append([]string{r.IMPI + " is stored"}, notes...), "; "), err
		},
	}
}

// editCall names the request that comes before the form.
const editCall = "edit"

func loadForm(impi string) view.Ask {
	return view.Call{Name: editCall, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) { return load(ctx, c, impi) }}
}

// openForm follows the answer to loadForm.
func openForm(c *view.Context, a view.Answer) view.Ask {
	if a.Err != nil {
		return view.Say{Text: a.Err.Error(), Bad: true}
	}
	return view.Open{Screen: form.New(edit(a.Value.(record).in(c.Status), c.Status.Domain)), Modal: true}
}
