// Package roundtrip tests that a configuration file carries all that commands can set, from one
// cluster or ring to another.
//
// It starts no system. It makes each configuration by the requests of the single commands, and
// compares two systems by their lists, so neither depends on the export. A fault fails the test.
package roundtrip

import (
	"context"
	"encoding/json"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/ops/configfile"
	"bellwether/controller/api"
	"bellwether/controller/provisioning/configtext"
	"bellwether/packaging/soak"
)

// system is a cluster or a ring.
type system struct {
	*api.Client
	t      *testing.T
	domain string
	ring   bool
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newSystem(t *testing.T, c *api.Client) system {
	st := must(c.Status(t.Context()))
	return system{c, t, st.Domain, st.Ring != nil}
}

func (s system) pns() (all []string) {
	if s.ring {
		for _, pn := range must(s.Ring(s.t.Context())).PNs {
			all = append(all, pn.Address)
		}
	}
	return all
}

// Count is how many configurations one system tries.
func Count() int {
	switch {
	case testing.Short():
		return 2
	case soak.Enabled:
		return 50
	}
	return 5
}

// Run draws configurations in an empty system. It exports each, empties the system, and applies the
// export, which it cuts off once; and again after a user has left. Then it applies the configuration
// before, and rolls that back.
func Run(t *testing.T, c *api.Client, seed uint64, count int) {
	s := newSystem(t, c)
	d := &drawer{system: s, accepted: map[string]bool{}}
	var last string
	for i := range uint64(count) {
		d.random = rand.New(rand.NewPCG(seed, i))
		s.empty()
		d.draw()
		folder, lists := s.export(), s.lists()
		text := read(folder)
		t.Logf("configuration %d of seed %d has %d lines", i, seed, strings.Count(text, "\n"))
		s.expectSame("its own export", folder)

		s.empty()
		s.apply(folder, false, d.random.IntN(30))
		s.apply(folder, false, -1)
		s.compare("the export after an apply", text, read(s.export()))
		s.compare("the lists after an apply", lists, s.lists())
		s.expectSame("a second apply", folder)

		s.handOver("21", d.chance(50))
		s.apply(folder, false, d.random.IntN(10))
		s.apply(folder, false, -1)
		s.compare("the lists after a user has left and the file has named the next", lists, s.lists())

		if last != "" {
			before := s.returnable()
			s.apply(last, true, d.random.IntN(30))
			s.apply(last, true, -1)
			s.expectSame("a second apply over another configuration", last)
			s.run(api.ConfigRequest{Rollback: true}, -1, "the saved configuration")
			s.compare("the export after a rollback", before, s.returnable())
		}
		last = folder
	}
	for name, accepted := range d.accepted {
		if !accepted && count >= 50 { // fewer may well miss one
			t.Errorf("no change with %s was accepted", name)
		}
	}
}

// handOver removes a user, whose number may get a new holder. An export then names neither in its place.
func (s system) handOver(user string, again bool) {
	ctx, impi := s.t.Context(), user+"@"+s.domain
	next := api.NewSubscriber{IMPI: impi, HA1: api.LockedCredentials()}
	if len(must(s.Subscriber(ctx, impi)).Algorithms) == 0 { // an apply would leave the password
		next.HA1, next.AKA = api.Credentials{}, api.LockedAKA()
	}
	must(0, s.RemoveSubscriber(ctx, impi))
	if settle(); again {
		must(s.MergeSubscribers(ctx, []api.SubscriberUpdate{{NewSubscriber: next}}, false, nil))
	}
	folder := s.export()
	for _, c := range s.plan(api.ConfigRequest{Config: s.load(folder), Prune: true}, read(folder)).Changes {
		if !again || !strings.HasPrefix(c.Object, "attendant ") { // a menu is exported whole
			s.t.Fatalf("after %s has left, the export has the change %+v\n%s", user, c, read(folder))
		}
	}
}

// settle lets every node or PN learn of the last change.
func settle() { time.Sleep(2 * time.Second) }

func read(folder string) string {
	return string(must(os.ReadFile(filepath.Join(folder, configfile.InFolder))))
}

func (s system) export() (folder string) {
	settle()
	folder = s.t.TempDir()
	must(configfile.WriteFolder(s.t.Context(), folder, must(s.Config(s.t.Context(), false)), s.Client))
	for _, secret := range []string{"a password", "a trunk's password", "the password for mail", "5821", "0815", "a-secret-path", "PRIVATE", "11111111"} {
		if strings.Contains(read(folder), secret) {
			s.t.Fatalf("the export has the secret %q", secret)
		}
	}
	return folder
}

// load reads an export, and gives it the two secrets of which a system keeps no trace while they are missing.
func (s system) load(folder string) api.Config {
	text := strings.NewReplacer("client-cert: hidden", "client-cert: {env: CERT}", "webhook: hidden", "webhook: {env: URL}").Replace(read(folder))
	file, err := configfile.Parse(configfile.InFolder, []byte(text))
	if err == nil {
		_, err = file.Resolve(&configfile.Local{
			Dir: folder, Getenv: func(name string) string {
				return map[string]string{"CERT": certificate + key, "URL": webhook, "A": "one", "B": "other", "PIN": "7395"}[name]
			},
			Audio: func(name string, _ time.Duration) ([]byte, error) { return os.ReadFile(name) },
		}, s.domain)
	}
	if err != nil {
		s.t.Fatalf("%v\n%s", err, text)
	}
	return file.Config
}

func (s system) plan(r api.ConfigRequest, text string) api.ConfigPlan {
	settle()
	p, err := s.PlanConfig(s.t.Context(), r)
	if err != nil || len(p.Problems) > 0 {
		s.t.Fatalf("%v %+v\n%s\nover\n%s", err, p.Problems, text, read(s.export()))
	}
	return p
}

// run applies a request, and goes away at a step; -1: never.
func (s system) run(r api.ConfigRequest, cutAt int, text string) {
	r.Basis = s.plan(r, text).Basis
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	_, err := s.ApplyConfig(ctx, r, func(p api.ConfigProgress) {
		if p.Done == cutAt {
			cancel()
		}
	})
	if err != nil && ctx.Err() == nil {
		s.t.Fatalf("%v\n%s", err, text)
	}
}

func (s system) apply(folder string, prune bool, cutAt int) {
	s.run(api.ConfigRequest{Config: s.load(folder), Prune: prune}, cutAt, read(folder))
}

func (s system) expectSame(what, folder string) {
	if p := s.plan(api.ConfigRequest{Config: s.load(folder), Prune: true}, read(folder)); len(p.Changes) > 0 {
		s.t.Fatalf("%s has the changes %+v\n%s", what, p.Changes, read(folder))
	}
}

func (s system) empty() {
	var none api.Config
	for _, pn := range s.pns() {
		none.PNs = append(none.PNs, api.ConfigPN{PN: pn, Name: api.ConfigNone, Site: api.ConfigNone, AreaCode: api.ConfigNone, EmergencyCallerID: api.ConfigNone})
	}
	s.run(api.ConfigRequest{Config: none, Prune: true}, -1, "nothing")
	s.compare("the export of an empty system", configtext.FirstLine+"\n"+configtext.LastLine+"\n", read(s.export()))
}

func (s system) compare(what, want, got string) {
	if got == want {
		return
	}
	wanted, have := strings.Split(want, "\n"), strings.Split(got, "\n")
	lacks := slices.DeleteFunc(slices.Clone(wanted), func(line string) bool { return slices.Contains(have, line) })
	extra := slices.DeleteFunc(have, func(line string) bool { return slices.Contains(wanted, line) })
	s.t.Fatalf("%s lacks\n%s\nand has\n%s\nof\n%s", what, strings.Join(lacks, "\n"), strings.Join(extra, "\n"), want)
}

// returnable is an export without the secrets that a rollback cannot bring back or take away.
func (s system) returnable() string {
	settle()
	c := must(s.Config(s.t.Context(), false))
	c.Settings = slices.DeleteFunc(c.Settings, func(x api.ConfigSetting) bool { return x.Secret != nil })
	for i := range c.Trunks {
		c.Trunks[i].ClientCert = nil
	}
	for i := range c.Users {
		u := &c.Users[i]
		u.SIM, u.AMF, u.Password, u.Algorithm, u.Realm = nil, "", nil, "", ""
	}
	var text strings.Builder
	must(0, configtext.Write(&text, c))
	return text.String()
}

// lists returns what the commands that list and show say of a system, one object a line.
func (s system) lists() string {
	ctx := s.t.Context()
	var text strings.Builder
	add := func(v ...any) { text.Write(append(must(json.Marshal(v)), '\n')) }
	for _, x := range must(s.Settings(ctx)) {
		add(x.Name, x.Value)
	}
	for _, t := range must(s.Trunks(ctx)) {
		add(t.TrunkSettings, t.ClientCertExpires)
	}
	for _, r := range must(s.Routes(ctx, "", "", api.MaxPage)).Routes {
		add(r)
	}
	for _, u := range must(s.Subscribers(ctx, api.SubscriberQuery{Limit: api.MaxPage})).Subscribers {
		u.Revision, u.UserNames = "", nil
		add(u, must(s.UserServices(ctx, u.IMPI)))
	}
	for _, e := range must(s.Extensions(ctx)) {
		add(e)
	}
	for _, row := range must(s.Mailboxes(ctx, api.MediaListQuery{Limit: api.MaxPage})).Mailboxes {
		if _, aside := api.CutSetAside(row.User); aside == "" {
			greeting, _ := s.Greeting(ctx, row.User) // it may have none
			add(must(s.Mailbox(ctx, row.User)), crc32.ChecksumIEEE(greeting))
		}
	}
	for _, row := range must(s.Attendants(ctx, api.MediaListQuery{})).Attendants {
		at := must(s.Attendant(ctx, row.Number))
		add(at.Number, at.Transfers, at.Warnings, crc32.ChecksumIEEE(must(s.Prompt(ctx, row.Number, at.Prompts[0].Name))))
	}
	add(must(s.VoicemailSettings(ctx)))
	if s.ring {
		for _, pn := range must(s.Ring(ctx)).PNs {
			add(pn.Address, pn.Name, pn.Site, pn.AreaCode, pn.EmergencyCallerID)
		}
		return text.String()
	}
	for _, g := range must(s.AgentGroups(ctx)) {
		add(g)
	}
	for _, p := range must(s.IFCs(ctx, api.IFCOwner{}, "")).Profiles {
		add(p, must(s.ExportIFC(ctx, p.Owner)))
	}
	return text.String()
}
