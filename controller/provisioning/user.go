package provisioning

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
)

// passwordLength has 80 bits, and fits the field of any phone.
const passwordLength = 16

// NewPassword returns a random one of lower-case letters and digits.
func NewPassword() string { return strings.ToLower(rand.Text()[:passwordLength]) }

// Account is what to enter in a user's phone.
type Account struct {
	User     string   `json:"user"`
	AuthName string   `json:"auth_name,omitempty"` // if it is not User
	Password string   `json:"password,omitempty"`  // only one that the operator has not chosen
	Domain   string   `json:"domain"`
	Servers  []string `json:"servers"` // any of them will do
}

// AccountOf returns that of a subscriber. In a ring the servers are the PNs of a site.
func AccountOf(st api.Status, impi string, identities []api.Identity, password, site string) Account {
	a := Account{User: api.ShortName(impi), Password: password, Domain: st.Domain, Servers: []string{}}
	if i := slices.IndexFunc(identities, func(id api.Identity) bool { return !id.Barred && strings.HasPrefix(id.URI, "sip:") }); i >= 0 {
		if user := api.ShortName(strings.TrimPrefix(identities[i].URI, "sip:")); user != a.User {
			a.User, a.AuthName = user, a.User
		}
	}
	pns := pnsOf(st, site)
	for _, n := range st.Nodes {
		switch {
		case n.Service == "", n.Leaving, st.Ring != nil && !slices.Contains(pns, n.Address):
		case n.SIPPort == 0 || n.SIPPort == 5060:
			a.Servers = append(a.Servers, n.Service)
		default:
			a.Servers = append(a.Servers, net.JoinHostPort(n.Service, strconv.Itoa(int(n.SIPPort))))
		}
	}
	return a
}

// pnsOf returns the addresses of the PNs of a site, which may be named by one of them. For "" that is the PN which answers.
func pnsOf(st api.Status, site string) (pns []string) {
	if st.Ring == nil || site == "" {
		return []string{st.Node}
	}
	named := st.PNNames().Address(site)
	for _, pn := range st.Ring.PNs {
		if pn.Address == named || strings.EqualFold(pn.Site, site) {
			pns = append(pns, pn.Address)
		}
	}
	return pns
}

// Rows returns labels and values for people, without the empty ones.
func (a Account) Rows() [][2]string {
	return slices.DeleteFunc([][2]string{
		{"User", a.User}, {"Authentication name", a.AuthName}, {"Password", a.Password}, {"Domain", a.Domain}, {"Server", strings.Join(a.Servers, " or ")},
	}, func(row [2]string) bool { return row[1] == "" })
}

// AddUser stores a new user with all details. One without a secret gets a new password, which it
// returns. That is stored last, so an addition that is cut off leaves a user who cannot register,
// and repeating it completes that user.
func AddUser(ctx context.Context, c *api.Client, u api.SubscriberUpdate, algorithms Algorithms) (result api.MergeResult, password string, err error) {
	u.Intent = api.AddUser
	if u.HasPassword() || u.AKA != nil {
		result, err = c.MergeUser(ctx, u, false)
		return result, "", unfinished(err, "repeating the command completes it")
	}
	u.HA1 = api.LockedCredentials()
	if result, err = c.MergeUser(ctx, u, false); err != nil {
		return result, "", unfinished(err, "repeating the command completes it")
	}
	password, u.Details = NewPassword(), api.UserDetails{}
	algorithms.SetPassword(&u.NewSubscriber, password)
	if _, err := c.MergeUser(ctx, u, false); err != nil {
		return result, "", unfinished(err, "repeat the command; if the user exists by then, run 'bellwether user set "+api.ShellQuote(api.ShortName(u.IMPI))+" --new-password'")
	}
	return result, password, nil
}

// unfinished adds advice to an error after which a change may or may not be stored.
func unfinished(err error, advice string) error {
	if e, ok := errors.AsType[*api.Error](err); ok && slices.Contains([]api.Code{api.Unreachable, api.Unavailable, api.NoLeader}, e.Code) {
		return e.Advise(strings.TrimPrefix(e.WhatToDo+"; "+advice, "; "))
	}
	return err
}

// Notes returns the lines that follow the change of one user: its warnings, and the workers that
// a first mailbox has added.
func Notes(result api.MergeResult) (lines []string) {
	for _, w := range result.Warnings {
		lines = append(lines, w.Text)
	}
	if len(result.AddedWorkers) > 0 {
		lines = append(lines, api.DescribeAdded(result.AddedWorkers)+"; phones must be able to reach voicemail.rtp_ports there")
	}
	return lines
}

// SetUser changes a stored user, and returns its Notes.
func SetUser(ctx context.Context, c *api.Client, u api.SubscriberUpdate) (notes []string, err error) {
	u.Intent = api.SetUser
	result, err := c.MergeUser(ctx, u, false)
	if err != nil {
		return nil, unfinished(err, "repeating the command completes it")
	}
	return Notes(result), nil
}

// TypedName returns a name without surrounding space, and without the marks of direction that
// keyboards for Hebrew and Arabic add.
func TypedName(text string) string {
	return strings.TrimSpace(strings.NewReplacer("\u200e", "", "\u200f", "", "\u061c", "").Replace(text))
}

// Label names a user for people, as in "21 (Front desk)".
func Label(impi, name string) string {
	if name == "" {
		return api.ShortName(impi)
	}
	return api.ShortName(impi) + " (" + name + ")"
}
