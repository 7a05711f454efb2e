//go:build !race || soak

package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

const (
	providerHost = 150
	// answerWithin is how long a caller or an operator waits. It allows for three retransmissions.
	answerWithin = 4 * time.Second
	// deskUsers is more than the phones that a sequence can open.
	deskUsers = 30
)

// deskPhone is a phone that has the service address of a node as its proxy.
type deskPhone struct {
	*phone.Phone
	aor, at string
	// restarted says that it has to register before it calls: it is new, or its registration may be lost.
	restarted bool
}

// furnish gives the cluster its users, a mailbox, and a trunk for 112.
func (o *operation) furnish() {
	ctx, n := o.t.Context(), o.all[0]
	o.set(state.CountrySetting, "DE")
	o.set(state.MediaRelaySetting, state.RelayNever)
	provider, err := phone.New(phone.Config{
		Machine: machine.Machine{Virtual: o.net.AddHost(address(providerHost)).Start("provider")}, AOR: emergencyURI, Domain: domain,
		LocalIP: address(providerHost), Proxy: n.proxy(), Quiet: true, MaxCalls: 100,
	})
	o.must(err)
	o.t.Cleanup(provider.Close)
	o.t.Cleanup(func() { o.closePhones(func(*deskPhone) bool { return true }) })
	trunk := api.DefaultTrunk()
	trunk.Name, trunk.Server, trunk.Relay = "acme", provider.Addr().String(), "never"
	_, err = n.admin.PutTrunk(ctx, api.TrunkChange{Settings: trunk})
	o.must(err)
	_, err = n.admin.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{{Match: "emergency", Trunk: "acme"}}})
	o.must(err)
	users := []string{"away"}
	for i := range deskUsers {
		users = append(users, fmt.Sprint("desk", i))
	}
	o.must(o.addUsers(n, users...))
	o.await("the mailbox is created", func() error {
		_, err := n.admin.SetMailbox(ctx, mailboxUser, api.MailboxChange{Greeting: wav.Encode(ivrtest.Tone(600, 100*ms))})
		return err
	})
}

// placePhones gives each server that a status lists a phone, and a lone one two.
func (o *operation) placePhones(st api.Status) {
	serves := func(name string) bool {
		return slices.ContainsFunc(st.Nodes, func(n api.Node) bool { return n.Name == name && !n.Witness && !n.Joining && !n.Leaving })
	}
	o.closePhones(func(p *deskPhone) bool { return !serves(p.at) })
	servers := slices.DeleteFunc(o.servers(), func(n *node) bool { return !serves(n.name) })
	for _, n := range servers {
		if !slices.ContainsFunc(o.desks, func(p *deskPhone) bool { return p.at == n.name }) {
			o.openPhone(n)
		}
	}
	if len(o.desks) == 1 && len(servers) > 0 {
		o.openPhone(servers[0])
	}
}

func (o *operation) openPhone(at *node) {
	aor := deskURI("desk", o.opened)
	o.opened++
	p, err := phone.New(phone.Config{
		Machine: machine.Machine{Virtual: o.phones.Start(aor)}, AOR: aor, Password: "simulated", Domain: domain,
		LocalIP: address(100), Proxy: at.proxy(), ToneHz: 440, MaxCalls: 100, Expires: time.Hour,
	})
	o.must(err)
	o.desks = append(o.desks, &deskPhone{Phone: p, aor: aor, at: at.name, restarted: true})
}

func (o *operation) closePhones(which func(*deskPhone) bool) {
	o.desks = slices.DeleteFunc(o.desks, func(p *deskPhone) bool {
		if !which(p) {
			return false
		}
		ctx, cancel := o.briefly()
		defer cancel()
		_ = p.Unregister(ctx) // else its registration is left behind
		p.Close()
		return true
	})
}

func (o *operation) restartPhones() {
	for _, p := range o.desks {
		p.restarted = true
	}
}

func (o *operation) briefly() (context.Context, context.CancelFunc) {
	return context.WithTimeout(o.t.Context(), answerWithin)
}

// together runs each job with the time of an answer.
func (o *operation) together(jobs []func(context.Context) error) error {
	ctx, cancel := o.briefly()
	defer cancel()
	failures := make([]error, len(jobs))
	var running sync.WaitGroup
	for i, job := range jobs {
		running.Go(func() { failures[i] = job(ctx) })
	}
	running.Wait()
	return errors.Join(failures...)
}

// registerPhones registers those that have restarted, or all.
func (o *operation) registerPhones(all bool) error {
	var jobs []func(context.Context) error
	for _, p := range o.desks {
		if !all && !p.restarted {
			continue
		}
		jobs = append(jobs, func(ctx context.Context) error {
			if err := p.Register(ctx); err != nil {
				return fmt.Errorf("the phone at %s cannot register: %w", p.at, err)
			}
			p.restarted = false
			return nil
		})
	}
	defer time.Sleep(pace) // every copy of the cluster state has the assignments
	return o.together(jobs)
}

// callEverybody has each phone call 112 and the next phone.
func (o *operation) callEverybody() error {
	var jobs []func(context.Context) error
	for i, p := range o.desks {
		next := o.desks[(i+1)%len(o.desks)]
		jobs = append(jobs, func(ctx context.Context) error {
			_, err := p.call(ctx, emergencyURI, ms)
			return err
		}, func(ctx context.Context) error {
			r, err := p.call(ctx, next.aor, ms)
			if err == nil && r.Peer != next.aor {
				err = fmt.Errorf("the call from %s to %s is answered by %s", p.at, next.at, r.Peer)
			}
			if err == nil && r.Err == nil {
				o.ledger.note(callRecord, r.CallID)
			}
			return err
		})
	}
	return o.together(jobs)
}

// call fails only without an answer. Result.Err has what went wrong afterwards.
func (p *deskPhone) call(ctx context.Context, to string, hold time.Duration) (phone.Result, error) {
	r, err := p.Call(ctx, to, phone.CallOptions{Hold: hold})
	if r.Status != 200 {
		return r, fmt.Errorf("the call from %s to %s: %d %s, %v", p.at, to, r.Status, r.Reason, err)
	}
	r.Err = errors.Join(r.Err, err, ctx.Err())
	return r, nil
}

// work adds a user, removes one and leaves a message. The ledger gets what is acknowledged.
func (o *operation) work() {
	running := o.runningNodes()
	if len(running) == 0 || len(o.desks) == 0 {
		return
	}
	admin, caller := pick(o.cluster, running...).admin, pick(o.cluster, o.desks...)
	o.added++
	newcomer, leaver := fmt.Sprint("user", o.added), ""
	if o.added%2 == 0 {
		leaver = o.ledger.takeUser()
	}
	jobs := []func(context.Context) error{func(ctx context.Context) error {
		_, err := admin.ImportSubscribers(ctx, crowd.Config{Domain: domain, Password: "simulated", Users: []string{newcomer}}.Subscribers())
		if err == nil {
			o.ledger.note(addedUser, newcomer)
		}
		return err
	}, func(ctx context.Context) error {
		if _, err := caller.call(ctx, mailboxUser, untilBeep+1200*ms); err != nil {
			return err
		}
		time.Sleep(2 * pace)
		box, err := admin.Mailbox(ctx, mailboxUser)
		for _, m := range box.Messages {
			if time.Since(m.Received) < answerWithin {
				o.ledger.note(voiceMessage, m.ID)
			}
		}
		return err
	}}
	if leaver != "" {
		jobs = append(jobs, func(ctx context.Context) error {
			err := admin.RemoveSubscriber(ctx, leaver+"@"+domain)
			if err == nil {
				o.ledger.note(removedUser, leaver)
			}
			return err
		})
	}
	if err := o.together(jobs); err != nil {
		o.story.tell("  not acknowledged: %s", oneLine(err))
	}
}

func oneLine(err error) string { return strings.ReplaceAll(fmt.Sprint(err), "\n", "; ") }

// allIsWell returns who says so, and the status of one of them.
func (o *operation) allIsWell() (claims []string, st api.Status) {
	var mu sync.Mutex
	var jobs []func(context.Context) error
	ready := 0
	for _, n := range o.runningNodes() {
		jobs = append(jobs, func(ctx context.Context) error {
			p, planErr := n.admin.Plan(ctx, api.PlanRequest{Kind: api.Recover})
			own, err := n.admin.Status(ctx)
			isReady := n.isReady(ctx)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				return err
			}
			before := len(claims)
			if planErr == nil && p.Recovery.Action == api.RecoverNothing {
				claims = append(claims, "recover at "+n.name)
				o.heed(p)
			}
			if len(own.Alarms)+len(own.Doubts) == 0 { // as the header of the terminal UI has it
				claims = append(claims, "the status of "+n.name)
			}
			if isReady {
				ready++
			}
			if ready == len(o.all) {
				claims = append(claims, "/readyz of all nodes")
			}
			if len(claims) > before {
				st = own
			}
			return nil
		})
	}
	_ = o.together(jobs) // a node that does not answer says nothing
	return claims, st
}

func (n *node) isReady(ctx context.Context) bool {
	probe := n.host.Start("probe")
	defer probe.Exit(0)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, to string) (net.Conn, error) {
		return probe.Dial(ctx, network, nil, to)
	}}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.cfg.Metrics.Listen.String()+"/readyz", nil)
	if err != nil {
		return false
	}
	response, err := client.Do(request)
	return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
}

// tryPhones is the rule that whenever the product says that all is well, a call and a 112 from
// every phone succeed.
func (o *operation) tryPhones() {
	asked := time.Now()
	claims, st := o.allIsWell()
	if len(claims) > 0 {
		o.placePhones(st)
	}
	err := errors.Join(o.registerPhones(false), o.callEverybody())
	o.story.tell("  all is well by %v; failures: %s", claims, oneLine(err))
	if len(claims) == 0 || err == nil {
		return
	}
	if limit := o.beyondProbes(claims, st, asked); limit != "" {
		o.t.Logf("beyond the probes: %s", limit)
		return
	}
	o.t.Fatalf("wrong: all is well, according to %s, but %s", strings.Join(claims, " and "), oneLine(err))
}

// beyondProbes names the two cases in which the only server of a cluster cannot know better, since no
// other machine probes it; "" in any other. It does not see that its link loses packets. It learns
// of a port that is blocked only for others from its trunk's probe, which recover sends at once.
func (o *operation) beyondProbes(claims []string, st api.Status, asked time.Time) string {
	servers := slices.DeleteFunc(o.servers(), func(n *node) bool { // a machine that was removed may still stand in the room
		return !slices.ContainsFunc(st.Nodes, func(member api.Node) bool { return member.Name == n.name })
	})
	byRecover := slices.ContainsFunc(claims, func(claim string) bool { return strings.HasPrefix(claim, "recover") })
	switch {
	case len(servers) != 1:
	case o.lossy[servers[0]]:
		return "packet loss at the only server"
	case !byRecover && asked.Sub(o.blockedOutside[servers[0]]) < (state.DefaultProbeSeconds+2)*time.Second:
		return "a blocked port at the only server, before its trunk's next probe"
	}
	return ""
}
