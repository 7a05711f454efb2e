package demo

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/lab/echo"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/ops/configfile"
	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/media/rtp"
	"bellwether/packaging/examples"
)

// The users of the example who have a part of their own in the demo.
const (
	newcomer = "22" // has no built-in phone
	absent   = "30" // does not answer
)

const (
	absentRing    api.Seconds = 4 // until the mailbox answers
	colleagueRing             = time.Second
	colleagueHz               = 550 // unlike a ringing tone, or the beep of a mailbox
)

// Office runs the example of an office for a softphone on this machine, until the time is over,
// the screen returns or ctx ends. Built-in phones are the colleagues, and an echo agent is the
// provider, so nothing leaves the machine. Nothing of it is left when it returns.
func Office(ctx context.Context, o Options) (err error) {
	o.noWebCalls = true
	c, done, err := o.cluster(false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	err = runOffice(ctx, o, c)
	if ctx.Err() != nil {
		return ctx.Err() // not what the interruption made of it
	}
	return err
}

func runOffice(ctx context.Context, o Options, c *localcluster.Cluster) error {
	if err := o.start(ctx, c); err != nil {
		return err
	}
	o.say("Applying the example of an office, and registering the colleagues' phones ...")
	// A trunk is trusted by its address, so the provider has one that no phone has.
	provider, err := echo.Listen("provider", o.host(len(c.Nodes)+1))
	if err != nil {
		return err
	}
	defer func() { _ = provider.Close() }() // the demo is over
	password := provisioning.NewPassword()
	config, err := officeConfig(provider.Addr(), password)
	if err != nil {
		return err
	}
	if err := apply(ctx, c.Nodes[0].Admin, config); err != nil {
		return fmt.Errorf("apply the example: %w", err)
	}
	phones, err := colleagues(c, config, password)
	if err != nil {
		return err
	}
	defer phones.close()
	if err := phones.register(ctx); err != nil {
		return err
	}
	if n := phones.registered(); n < len(phones.phones) {
		return fmt.Errorf("%w: %d of %d phones registered; %s", ErrFailed, n, len(phones.phones), strings.Join(phones.result().Failures, "; "))
	}
	return attend(ctx, o, c, provisioning.Account{User: newcomer, Password: password, Domain: Domain, Servers: []string{o.host(1).String()}})
}

// officeConfig returns the example with another provider, and one password for all users.
func officeConfig(provider netip.AddrPort, password string) (api.Config, error) {
	file, err := configfile.Parse("office.yaml", []byte(examples.Office))
	if err != nil {
		return api.Config{}, err
	}
	for i, t := range file.Config.Trunks {
		file.Config.Trunks[i] = api.ConfigTrunk{Name: t.Name, Number: t.Number, Server: provider.String(), Transport: "udp"}
	}
	for i := range file.Config.Users {
		u := &file.Config.Users[i]
		u.Password = &api.Secret{Value: password}
		if u.User == absent {
			u.Mailbox.Ring = absentRing
		}
	}
	_, err = file.Resolve(nil, Domain)
	return file.Config, err
}

func apply(ctx context.Context, admin *api.Client, config api.Config) error {
	request := api.ConfigRequest{Config: config}
	plan, err := admin.PlanConfig(ctx, request)
	if err != nil {
		return err
	}
	if len(plan.Problems) > 0 {
		return fmt.Errorf("%s: %s", plan.Problems[0].Object, plan.Problems[0].Message)
	}
	request.Basis = plan.Basis
	_, err = admin.ApplyConfig(ctx, request, func(api.ConfigProgress) {})
	return err
}

// colleagues returns a phone for each user but the newcomer.
func colleagues(c *localcluster.Cluster, config api.Config, password string) (*fleet, error) {
	f := &fleet{admin: c.Nodes[0].Admin, why: map[string]int{}}
	clock := new(rtp.Clock)
	for i, u := range config.Users {
		if u.User == newcomer {
			continue
		}
		m := newMember("sip:" + u.User + "@" + Domain)
		cfg := phone.Config{
			AOR: m.aor, Domain: Domain, Password: password, Proxy: c.Nodes[i%len(c.Nodes)].P(), LocalIP: c.Nodes[0].Address,
			ToneHz: colleagueHz, Ring: colleagueRing, Clock: clock,
		}
		// As people do, the members of the group answer one after the other.
		cfg.Ring += 2 * colleagueRing * time.Duration(max(0, slices.Index(config.Groups[0].Members, u.User)))
		if u.User == absent {
			cfg.Mode = phone.NoAnswer
		}
		p, err := phone.New(cfg)
		if err != nil {
			f.close()
			return nil, err
		}
		m.handset = p
		f.phones = append(f.phones, m)
	}
	return f, nil
}

// attend says what to enter and to dial, and waits for the end of the demo.
func attend(ctx context.Context, o Options, c *localcluster.Cluster, a provisioning.Account) error {
	if o.For > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.For)
		defer cancel()
	}
	if err := printInstructions(o, c, a); err != nil {
		return err
	}
	if o.Screen == nil {
		<-ctx.Done()
		return nil
	}
	ns := &nodes{cluster: c}
	defer ns.close()
	admin := ns.client()
	defer admin.Close()
	return o.Screen(ctx, Session{Admin: admin, ConfigFile: c.Nodes[0].ConfigFile(), Nodes: ns, Figures: func() string { return briefInstructions(a) }})
}
