// Package imported imports exports of other systems into a simulated cluster or ring, and checks
// what phones and the provider see afterwards.
//
// It starts no system. A new restricting column adds a case to columns.go. A fault fails the test.
package imported

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/sim/example"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/provisioning"
)

// System is a cluster or a ring without users and trunks.
type System struct {
	Admin  *api.Client
	Net    *virtual.Network
	Domain string
	Proxy  netip.AddrPort
	Ring   bool // whose users have no SIM, and one identity
}

const (
	password   = "the-phones-secret"
	mainNumber = "+49305550100"
	mobile     = "+491713920001"
	abroad     = "+33199001234"

	configuration = `
settings: {dial.country: DE}
trunks:
  provider: {server: 203.0.113.10, user: 5550100, password: {file: provider.password}, register: true, number: ` + mainNumber + `}
routes:
  - {match: any, trunk: provider}
`
)

// place is the beginning of a phone's address.
type place string

const (
	lan     place = "10.9.0."
	branch  place = "198.51.100."
	outside place = "203.0.113."
)

// office is a System with a provider.
type office struct {
	System
	*testing.T
	provider *example.Provider
	hosts    map[place]int
}

func open(t *testing.T, s System) *office {
	o := &office{System: s, T: t, provider: example.NewProvider(t, s.Net), hosts: map[place]int{}}
	file := filepath.Join(t.TempDir(), "office.yaml")
	o.must(os.WriteFile(file, []byte(configuration), 0o600))
	example.Apply(t, s.Admin, file, "provider.password")
	return o
}

// Run plays each restricting column, a repeated import, and the narrowing of a user's networks.
func Run(t *testing.T, s System) {
	o := open(t, s)
	o.importFile("extension,secret\n20," + password + "\n")
	colleague := o.registered("20", lan)
	for i, c := range columns {
		o.tryColumn(c, fmt.Sprint(300+i), colleague)
		if c.was != "" {
			o.tightenColumn(c, fmt.Sprint(400+i), colleague)
		}
	}
	o.repeatImport(colleague)
	o.combineRestrictions()
	o.keepExceptions()
	o.refuseLists()
	o.keepNewName()
	o.switchAlgorithm()
	o.keepNewPassword()
	o.disableLeaver(colleague)
	o.narrowNetworks(colleague)
	o.handOver()
	if !s.Ring {
		o.keepSIMAway()
		o.keepBarring()
	}
	time.Sleep(time.Second) // the relay has released the last call
}

func (o *office) must(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

func (o *office) want(what, got, want string) {
	o.Helper()
	if got != want {
		o.Errorf("%s: got %q, want %q", what, got, want)
	}
}

// importFile does what subscriber import does, and waits until every node has the result.
func (o *office) importFile(text string, overwrite ...string) api.MergeResult {
	o.Helper()
	return o.importAs(nil, text, overwrite...)
}

// importAs is importFile with --algorithm.
func (o *office) importAs(algorithms provisioning.Algorithms, text string, overwrite ...string) api.MergeResult {
	o.Helper()
	file, err := provisioning.Read("export.csv", strings.NewReader(text), o.Domain, algorithms)
	o.must(err)
	for i := range file.Updates {
		file.Updates[i].Overwrite = overwrite
	}
	result, err := o.Admin.MergeSubscribers(o.Context(), file.Updates, false, nil)
	o.must(err)
	result.Warnings = file.Warnings.With(result.Warnings)
	time.Sleep(2 * time.Second)
	return result
}

func (o *office) setCaller(change api.CallerChange) {
	o.Helper()
	_, err := o.Admin.SetCaller(o.Context(), change)
	o.must(err)
	time.Sleep(time.Second)
}

// phone returns one on a host of its own. It answers after a moment, unless it is given another mode.
func (o *office) phone(user string, at place, mode ...phone.Mode) *phone.Phone {
	o.Helper()
	o.hosts[at]++
	address := netip.MustParseAddr(fmt.Sprint(at, 20+o.hosts[at]))
	host := o.Net.AddHost(address)
	p, err := phone.New(phone.Config{
		Machine: machine.Machine{Virtual: host.Start("phone")}, AOR: "sip:" + user + "@" + o.Domain, Password: password, Domain: o.Domain,
		Proxy: o.Proxy, LocalIP: address, Instance: address.String(), Quiet: true, Ring: time.Millisecond, Mode: cmp.Or(mode...),
	})
	o.must(err)
	o.Cleanup(host.PowerOff)
	o.Cleanup(p.Close)
	return p
}

func (o *office) registered(user string, at place, mode ...phone.Mode) *phone.Phone {
	o.Helper()
	p := o.phone(user, at, mode...)
	if err := p.Register(o.Context()); err != nil {
		o.Errorf("%s does not register from %s: %v", user, p.Addr(), err)
	}
	time.Sleep(time.Second)
	return p
}

// dial returns what the provider sees of a call, or else the status that the phone gets.
func (o *office) dial(p *phone.Phone, number string) string {
	r, err := p.Call(o.Context(), "sip:"+number+"@"+o.Domain, phone.CallOptions{Hold: time.Second})
	if call := o.provider.TakeCall(); call != "" {
		return strings.TrimPrefix(call, "account 5550100 calls ")
	}
	if r.Status == 0 {
		return fmt.Sprint(err)
	}
	return fmt.Sprint(r.Status)
}

// during calls f while a call is up.
func (o *office) during(p *phone.Phone, number string, f func()) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if r, err := p.Call(o.Context(), "sip:"+number+"@"+o.Domain, phone.CallOptions{Hold: 10 * time.Second}); r.Status != 200 {
			o.Errorf("a call to %s gets %d, %v", number, r.Status, err)
		}
	}()
	time.Sleep(2 * time.Second)
	o.provider.TakeCall()
	f()
	<-ended
}

// mail describes what becomes of a user's messages.
func (o *office) mail(user string) string {
	o.Helper()
	box, err := o.Admin.Mailbox(o.Context(), user)
	o.must(err)
	switch {
	case !box.Enabled:
		return "no mailbox"
	case len(box.Email) == 0:
		return "not mailed"
	case box.EmailOnly:
		return "only mailed to " + box.Email[0]
	}
	return "mailed to " + box.Email[0]
}
