package configure

import (
	"cmp"
	"iter"
	"math"
	"reflect"
	"slices"
	"sort"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/provisioning/configtext"
	"bellwether/controller/state"
	"bellwether/cscf/service/reach"
)

// export is the configuration of a draft. It is not folded.
//
// It leaves out a reference that has ended with its user: written down, it would name the next holder.
type export struct {
	api.Config
	objects  map[string]reflect.Value // by their names, such as "user 21"
	problems []problem
	ended    []reference // that are left out
	missing  []api.MissingSecret
}

// problem says why a reference reaches nobody.
type problem struct{ object, field, text string }

// reference is a field of an object that names a number.
type reference struct{ object, field, number string }

func (d *draft) export() *export {
	e := new(export)
	e.Users, e.Routes = slices.Grow(e.Users, d.plan.State.SubscriberCount()), slices.Grow(e.Routes, d.plan.State.RouteCount())
	e.Mailboxes = slices.Grow(e.Mailboxes, len(d.mailboxes))
	d.exportSettings(e)
	d.exportPNs(e)
	d.exportTrunks(e)
	d.exportUsers(e)
	d.exportExtensions(e)
	d.exportMedia(e)
	d.exportRoutes(e)
	if d.sys.Cluster != nil {
		d.exportAgentGroups(e)
		d.exportProfiles(e)
	}
	sortBy(e.Users, func(u *api.ConfigUser) string { return u.User })
	sortBy(e.Groups, func(g *api.ConfigGroup) string { return g.Number })
	sortBy(e.Rooms, func(r *api.ConfigRoom) string { return r.Number })
	sortBy(e.Hours, func(h *api.ConfigHours) string { return h.Number })
	sortBy(e.Attendants, func(a *api.ConfigAttendant) string { return a.Number })
	sortBy(e.Mailboxes, func(b *api.ConfigMailbox) string { return b.User })
	slices.SortStableFunc(e.missing, func(a, b api.MissingSecret) int {
		return cmp.Or(strings.Compare(a.Kind, b.Kind), strings.Compare(a.Field, b.Field), byNumber(a.Name, b.Name))
	})
	return e
}

// indexed returns an export that has its objects by name.
func (d *draft) indexed() *export {
	e := d.export()
	e.objects = make(map[string]reflect.Value, len(e.Users)+len(e.Mailboxes)+len(e.Routes))
	for name, object := range objectsOf(&e.Config) {
		e.objects[name] = object
	}
	return e
}

// objectsOf returns all objects by their names, in the order of the file.
func objectsOf(c *api.Config) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) {
		for _, section := range configtext.Sections() {
			for object := range configtext.Objects(c, section) {
				if !yield(strings.TrimSpace(section.Object+" "+configtext.KeyOf(object)), object) {
					return
				}
			}
		}
	}
}

func sortBy[T any](all []T, key func(*T) string) {
	sort.Slice(all, func(i, j int) bool { return byNumber(key(&all[i]), key(&all[j])) < 0 }) // which copies no object
}

// byNumber puts 9 before 10, and numbers before names.
func byNumber(a, b string) int {
	rank := func(text string) int {
		if strings.ContainsFunc(text, func(r rune) bool { return r < '0' || r > '9' }) {
			return math.MaxInt
		}
		return len(text)
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), strings.Compare(a, b))
}

// target returns a field that names where calls go, and notes its problem.
func (e *export) target(object, field string, t api.CallTarget) string {
	if t.Problem != "" && t.Problem != trunking.NotRegistered {
		e.problems = append(e.problems, problem{object, field, t.To + " " + t.Problem})
	}
	if t.Problem == reach.Gone || t.Problem == api.NewHolder {
		e.ended = append(e.ended, reference{object, field, strings.TrimPrefix(t.To, state.MailboxPrefix)})
		return ""
	}
	return t.To
}

// secret notes one that is missing.
func (e *export) secret(missing bool, kind, name, field string) {
	if missing {
		e.missing = append(e.missing, api.MissingSecret{Kind: kind, Name: name, Field: field})
	}
}

// fold moves each mailbox to its user or group, and each plain route of a public number to its user.
func fold(c api.Config) api.Config {
	users, groups := make(map[string]*api.ConfigUser, len(c.Users)), map[string]*api.ConfigGroup{}
	for i := range c.Users {
		users[c.Users[i].DefaultIdentity()] = &c.Users[i]
	}
	for i := range c.Groups {
		groups[c.Groups[i].Number] = &c.Groups[i]
	}
	c.Mailboxes = slices.DeleteFunc(c.Mailboxes, func(b api.ConfigMailbox) bool {
		u, g := users[b.User], groups[b.User]
		if b.User = ""; u != nil {
			u.Mailbox = &b
		} else if g != nil {
			g.Mailbox = &b
		}
		return u != nil || g != nil
	})
	c.Routes = slices.DeleteFunc(c.Routes, func(r api.ConfigRoute) bool {
		plain := isPlain(r) && strings.HasPrefix(r.Match, "+") && users[r.User[0]] != nil
		if plain {
			u := users[r.User[0]]
			u.Number = append(u.Number, r.Match)
		}
		return plain
	})
	return c
}

// isPlain reports whether a user's number can stand for a route.
func isPlain(r api.ConfigRoute) bool {
	return len(r.User) == 1 && r.Match != anyMatch && reflect.DeepEqual(r, api.ConfigRoute{Match: r.Match, User: r.User})
}

// unfold is the reverse of fold. It returns the IMPIs, as they are written, of the users whose numbers were named.
func unfold(c *api.Config) (numbered []string) {
	numbers := 0
	for i := range c.Users {
		numbers += len(c.Users[i].Number)
	}
	c.Routes = slices.Grow(c.Routes, numbers)
	mailbox := func(owner string, b **api.ConfigMailbox, at api.ConfigLine) {
		if *b != nil {
			(*b).User, (*b).Line = owner, cmp.Or((*b).Line, at.Line)
			c.Mailboxes, *b = append(c.Mailboxes, **b), nil
		}
	}
	for i := range c.Users {
		u := &c.Users[i]
		mailbox(u.DefaultIdentity(), &u.Mailbox, u.ConfigLine)
		for _, number := range u.Number {
			c.Routes = append(c.Routes, api.ConfigRoute{Match: number, User: []string{u.DefaultIdentity()}, ConfigLine: u.ConfigLine})
		}
		if u.Number != nil {
			numbered, u.Number = append(numbered, u.User), nil
		}
	}
	for i := range c.Groups {
		mailbox(c.Groups[i].Number, &c.Groups[i].Mailbox, c.Groups[i].ConfigLine)
	}
	return numbered
}
