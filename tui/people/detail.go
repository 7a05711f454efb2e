package people

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

func newSelection() view.Selection[person] {
	return view.Selection[person]{Load: func(ctx context.Context, c *api.Client, name string, _ person) (person, error) {
		return look(ctx, c, name)
	}}
}

// selectUser updates the selection of a list. A refresh takes two requests and one for
// each identity, and is followed by a pause of a second for each of them.
func selectUser(c *view.Context, s view.Selection[person], m view.Msg, name string) (view.Selection[person], []view.Ask) {
	p, _ := s.Value(name)
	s.Every = max(lookEvery, time.Duration(2+min(len(p.user.Identities), mostIdentities))*time.Second)
	return s.Update(c, m, name)
}

// Detail is the selected user (view.Detailer).
func (s Users) Detail(c *view.Context, w, h int) (string, []string) {
	r, ok := s.list.Chosen(c)
	if !ok {
		return "", nil
	}
	return strings.TrimPrefix(r.Identity, "sip:"), detail(c, s.selection, r.Identity, api.Subscriber{IMPI: r.IMPI}, w, h)
}

// Detail is the selected subscriber (view.Detailer).
func (s Subscribers) Detail(c *view.Context, w, h int) (string, []string) {
	sub, ok := s.list.Chosen(c)
	if !ok {
		return "", nil
	}
	return sub.IMPI, detail(c, s.selection, sub.IMPI, sub, w, h)
}

// section is a group of properties under a heading.
type section struct {
	title string
	rows  []view.Property
}

// detail draws a user. row is what the list knows until the node has answered.
func detail(c *view.Context, s view.Selection[person], name string, row api.Subscriber, w, h int) []string {
	lines := s.Status(c, name, w)
	p, loaded := s.Value(name)
	sections := []section{{"Subscriber", subscription(row)}}
	if loaded {
		sections = []section{{"", p.state(c)}, {"Subscriber", subscription(p.sub)}}
	}
	if loaded && p.absent == nil {
		sections = append(sections, section{"Contacts", p.contacts(c)})
		if len(p.calls) > 0 {
			sections = append(sections, section{"Calls", p.callRows(c)})
		} else {
			sections[0].rows = append(sections[0].rows, p.callRows(c)...)
		}
		sections = append(sections, section{"Routing", p.routing()})
	}
	for _, x := range sections {
		if len(x.rows) == 0 {
			continue
		}
		if x.title != "" {
			lines = append(lines, "", view.Heading(x.title, w))
		}
		for i := range x.rows { // one column for the values of all sections
			x.rows[i].Label = draw.Fit(x.rows[i].Label, labelWidth-2)
		}
		lines = append(lines, view.Properties(w, x.rows...)...)
	}
	return draw.Crop(lines, w, h)
}

func styled(label string, style draw.Style, text string) view.Property {
	return view.Property{Label: label, Value: draw.Cell{Text: text, Style: style}}
}

// listed is one property for each value, with the label at the first.
func listed(label string, values []string) (rows []view.Property) {
	for _, v := range values {
		rows, label = append(rows, view.Prop(label, v)), ""
	}
	return rows
}

// state says whether the user is registered, and where.
func (p person) state(c *view.Context) []view.Property {
	if p.absent != nil {
		reason := p.absent.Message
		if strings.HasSuffix(reason, " is not registered") { // says no more than the state
			reason = ""
		}
		return []view.Property{
			styled("State", draw.Warn, "▲ not registered"), view.Prop("Reason", reason), view.Prop("What to do", p.absent.WhatToDo),
		}
	}
	u := p.user
	if u.OutsideSCSCF != "" && len(u.Contacts) == 0 {
		return []view.Property{styled("State", draw.Good, "● served by another core"), view.Prop("S-CSCF", u.OutsideSCSCF)}
	}
	edge, home := view.ServingTitles(c.NoCluster)
	rows := []view.Property{
		styled("State", draw.Good, "● registered, "+left(c.Now, u.Expires)),
		{Label: edge, Value: at(c, u.PCSCF)}, {Label: home, Value: at(c, u.SCSCF)},
	}
	if r := u.LastRefusal; r != nil {
		rows = append(rows, styled("Last refusal", draw.Warn, draw.Span(c.Now.Sub(r.At))+" ago, because "+r.Cause))
	}
	return rows
}

func subscription(sub api.Subscriber) []view.Property {
	if len(sub.Identities) == 0 {
		return listed("IMPI", strings.Fields(sub.IMPI))
	}
	var identities []string
	for _, id := range sub.Identities {
		text := id.URI
		if id.Set > 0 {
			text += fmt.Sprintf(" (registration set %d)", id.Set+1)
		}
		if id.Barred {
			text += " (barred)"
		}
		identities = append(identities, text)
	}
	all := []view.Property{view.Prop("Name", sub.Name), view.Prop("IMPI", sub.IMPI), view.Prop("Credentials", secrets(sub))}
	if sub.Site != "" {
		all = append(all, view.Prop("Site", sub.Site))
	}
	return append(all, listed("Identities", identities)...)
}

func (p person) contacts(c *view.Context) (rows []view.Property) {
	for _, k := range p.user.Contacts {
		rows = append(rows, view.Prop("Contact", k.URI), view.Prop("Flow", k.Flow),
			view.Prop("Binding", left(c.Now, k.Expires)+", q="+strconv.FormatFloat(k.Q, 'g', 3, 64)))
	}
	return rows
}

func (p person) routing() []view.Property {
	return append(listed("Path", p.user.Path), listed("Service-Route", p.user.ServiceRoute)...)
}

// callRows has one property for each of p.calls, or one that says that there is none.
func (p person) callRows(c *view.Context) (rows []view.Property) {
	if len(p.calls) == 0 && p.user.OutsideSCSCF == "" { // the calls of another core are not known
		return []view.Property{styled("Calls", draw.Dim, "none")}
	}
	for _, k := range p.calls {
		label, other := "Call from", k.From
		if among(p.user.Identities, k.From) {
			label, other = "Call to", k.To
		}
		rows = append(rows, view.Prop(label, other+", "+k.State+" for "+draw.Span(c.Now.Sub(k.Started))))
	}
	return rows
}
