//go:build soak

package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/echo"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/lab/visitor"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/media/rtp"
	"bellwether/packaging/eventually"
)

const (
	providerAt               = 101
	proxyPort, balancerPort  = 8080, 8090
	ownNumber, outsideNumber = "+4930555100", "+4940555200"
	untilBeep                = 660 * time.Millisecond // from the answer, with a greeting of 100 ms
	talkTime                 = 2 * time.Second        // before and after a fault
	callTimeout              = 40 * time.Second       // for the setup of a call, and for its end
)

// company has a desk phone, a mailbox and a web visitor for each node, and a trunk. It judges
// calls by their audio, and does not know which node serves them.
type company struct {
	*bed
	desks    [nodes]*phone.Phone
	provider *phone.Phone
	answered sync.Map       // the callee's phone.Result, by its AOR
	kept     [nodes]string  // each mailbox's last message, which must outlast the next call
	made     map[string]int // calls, by kind
}

func aor(user string, i int) string { return fmt.Sprintf("sip:%s%d@%s", user, i, domain) }

func openCompany(b *bed) *company {
	c := &company{bed: b, made: map[string]int{}}
	ctx, admin := b.Context(), b.Nodes[0].Admin
	must := func(_ any, err error) { b.Helper(); b.must(err) }
	c.forbidDirectMedia()
	must(admin.Set(ctx, state.MediaRelaySetting, state.RelayAlways))
	must(admin.Set(ctx, state.CountrySetting, "DE"))
	must(admin.Set(ctx, "ha.placement", "arrival")) // so that the fault of any node hits a desk
	b.must(b.whole(ctx))
	for i, n := range b.Nodes {
		users := []string{fmt.Sprint("desk", i), fmt.Sprint("away", i)}
		must(admin.ImportSubscribers(ctx, crowd.Config{Domain: domain, Password: password, Users: users}.Subscribers()))
		must(admin.SetMailbox(ctx, aor("away", i), api.MailboxChange{Greeting: wav.Encode(ivrtest.Tone(600, 100*time.Millisecond))}))
		c.desks[i] = c.openPhone(phone.Config{AOR: aor("desk", i), LocalIP: address(phonesAt), Proxy: n.P(), ToneHz: 450 + 300*i})
	}

	b.must(sh(fmt.Sprintf("ip addr add %v/24 dev eth0", address(providerAt))))
	b.Cleanup(func() { b.must(sh(fmt.Sprintf("ip addr del %v/24 dev eth0", address(providerAt)))) })
	c.provider = c.openPhone(phone.Config{AOR: "sip:" + outsideNumber + "@provider.test", LocalIP: address(providerAt), Port: 5060, Proxy: b.Nodes[0].P(), ToneHz: 1950})
	trunk := api.DefaultTrunk()
	trunk.Name, trunk.Server, trunk.Transport, trunk.Number = "provider", address(providerAt).String(), "udp", ownNumber
	trunk.SpreadMedia = true
	must(admin.PutTrunk(ctx, api.TrunkChange{Settings: trunk}))
	must(admin.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{{Match: outsideNumber, Trunk: trunk.Name}, {Match: ownNumber, Users: []string{aor("desk", 0)}}}}))

	agent, err := echo.Listen("echo", address(phonesAt))
	b.must(err)
	b.Cleanup(func() { b.must(agent.Close()) })
	group := api.NewAgentGroup("echo", agent.URI())
	group.CallsPerAgent = 10
	b.must(admin.PutAgentGroup(ctx, group, false))
	b.giveAllBack()
	return c
}

// forbidDirectMedia makes sure that all audio which a phone hears has passed a node.
func (c *company) forbidDirectMedia() {
	c.must(within("phones", "nft add table inet direct { chain input { type filter hook input priority 0 ; iif lo meta l4proto udp drop ; } ; }"))
	c.Cleanup(func() { c.must(within("phones", "nft delete table inet direct")) })
}

func (c *company) openPhone(cfg phone.Config) *phone.Phone {
	cfg.Domain, cfg.Password, cfg.Mode = domain, password, phone.Answer
	cfg.OnCall = func(r phone.Result) { c.answered.Store(cfg.AOR, r) }
	p, err := phone.New(cfg)
	c.must(err)
	c.Cleanup(func() { p.Close() })
	return p
}

// outlast has calls of every kind go on during a fault and the giveback.
func (c *company) outlast(f fault) {
	c.must(c.crowd.Refresh(c.Context()))
	gaps := c.during(f.name, gapInFault, func() {
		c.suffer(f)
		c.giveAllBack()
	})
	c.Logf("%-50s the most audio that a call lacks: %v", f.name, gaps)
}

// ending ends a call, and returns how much of its audio was lost.
type ending func() (time.Duration, error)

// during runs f while calls of every kind are up, and returns the most lost audio of each kind.
func (c *company) during(name string, limit time.Duration, f func()) map[string]time.Duration {
	type call struct {
		kind string
		end  ending
		gap  time.Duration
		err  error
	}
	for _, desk := range c.desks {
		c.must(desk.Register(c.Context()))
	}
	c.answered.Clear()
	calls := []*call{
		{kind: "web", end: c.visit(c.Nodes[0].Service, balancerPort, 700)},
		{kind: "from the trunk", end: c.talk(c.provider, "sip:"+ownNumber+"@"+domain, aor("desk", 0))},
		{kind: "to the trunk", end: c.talk(c.desks[nodes-1], "tel:"+outsideNumber, "sip:"+outsideNumber+"@provider.test")},
	}
	for i := range nodes {
		calls = append(calls, &call{kind: "web", end: c.visit(c.Nodes[i].Address, proxyPort, 1000+300*i)}, &call{kind: "voicemail", end: c.leaveMessage(i)})
		if i > 0 {
			calls = append(calls, &call{kind: "inside", end: c.talk(c.desks[i-1], aor("desk", i), aor("desk", i))})
		}
	}
	c.must(wait(c.Context(), talkTime))
	f()
	c.must(wait(c.Context(), talkTime))
	var wg sync.WaitGroup
	for _, k := range calls {
		wg.Go(func() { k.gap, k.err = k.end() })
	}
	wg.Wait()
	gaps := map[string]time.Duration{}
	for _, k := range calls {
		c.made[k.kind]++
		gaps[k.kind] = max(gaps[k.kind], k.gap.Round(10*time.Millisecond))
		if k.err == nil && k.gap > limit {
			k.err = fmt.Errorf("%v of audio are lost", k.gap)
		}
		if k.err != nil {
			c.Errorf("%s, %s: %s: %v", time.Now().Format(time.TimeOnly), name, k.kind, k.err)
		}
	}
	if slices.ContainsFunc(calls, func(k *call) bool { return k.err != nil }) {
		c.Log("the most audio that a call lacks:", gaps)
		e2e.PrintLogs(c, c.Cluster) // by the end of the run they have moved on
	}
	return gaps
}

// dial returns when a call is answered or has failed. hangUp fails unless the call was still up.
func (c *company) dial(from *phone.Phone, to string) (hangUp func() (phone.Result, error)) {
	var r phone.Result
	up, ended := make(chan *phone.Talk, 1), make(chan error, 1)
	go func() {
		var err error
		r, err = from.Call(c.Context(), to, phone.CallOptions{CancelAfter: callTimeout, OnTalk: func(t *phone.Talk) { up <- t }})
		ended <- err
	}()
	select {
	case err := <-ended:
		return func() (phone.Result, error) {
			return r, fmt.Errorf("the call %s to %s is not answered: %d %s, %v", r.CallID, to, r.Status, r.Reason, err)
		}
	case talk := <-up:
		return func() (_ phone.Result, err error) {
			select {
			case <-talk.FarEnded():
				err = fmt.Errorf("the cluster has ended the call %s to %s", talk.CallID, to)
			default:
				talk.HangUp()
			}
			err = errors.Join(err, <-ended)
			return r, err
		}
	}
}

// talk begins a call at whose end each party must hear the other's tone.
func (c *company) talk(from *phone.Phone, to, callee string) ending {
	hangUp := c.dial(from, to)
	return func() (gap time.Duration, err error) {
		near, err := hangUp()
		if err != nil {
			return 0, err
		}
		var far any
		if err := eventually.Poll(callTimeout, func() error {
			if far, _ = c.answered.Load(callee); far == nil {
				return fmt.Errorf("%s got no BYE", callee)
			}
			return nil
		}); err != nil {
			return 0, err
		}
		for _, r := range []phone.Result{near, far.(phone.Result)} {
			if gap = max(gap, r.Talk-time.Duration(r.RTPReceived)*rtp.FrameTime); !r.ToneHeard || r.Err != nil {
				err = errors.Join(err, fmt.Errorf("the tone is not heard: %+v", r))
			}
		}
		return gap, err
	}
}

// visit begins a web call, at whose end the visitor must hear its echo.
func (c *company) visit(host netip.Addr, port, hz int) ending {
	ctx, cancel := context.WithTimeout(c.Context(), callTimeout)
	defer cancel()
	url := fmt.Sprintf("ws://%v:%d/ws", host, port)
	call, err := visitor.Visitor{URL: url, Local: address(phonesAt), Group: "echo", Hz: float64(hz)}.Dial(ctx)
	return func() (time.Duration, error) {
		if err != nil {
			return 0, err
		}
		ctx, cancel := context.WithTimeout(c.Context(), callTimeout)
		defer cancel()
		silent := call.Echo(ctx)
		return call.Gap(), cmp.Or(call.HangUp(), silent)
	}
}

// leaveMessage begins a call after which the mailbox must have its message and the one before.
func (c *company) leaveMessage(i int) ending {
	ctx, admin, user := c.Context(), c.Nodes[i].Admin, aor("away", i)
	hangUp := c.dial(c.desks[i], user)
	return func() (time.Duration, error) {
		r, err := hangUp()
		earlier := c.kept[i]
		var box api.Mailbox
		err = errors.Join(err, eventually.Poll(callTimeout, func() (err error) {
			box, err = admin.Mailbox(ctx, user)
			box.Messages = slices.DeleteFunc(box.Messages, func(m api.VoiceMessage) bool { return m.ID == earlier })
			if err == nil && len(box.Messages) == 0 {
				return fmt.Errorf("%s has no new message", user)
			}
			return err
		}))
		if len(box.Messages) == 0 {
			return 0, err
		}
		c.kept[i] = box.Messages[0].ID
		for _, m := range box.Messages[1:] {
			err = errors.Join(err, fmt.Errorf("%s has a second message: %+v", user, m), admin.DeleteVoiceMessage(ctx, user, m.ID))
		}
		if earlier != "" {
			_, lost := speechIn(ctx, admin, user, earlier)
			err = errors.Join(err, lost, admin.DeleteVoiceMessage(ctx, user, earlier))
		}
		speech, lost := speechIn(ctx, admin, user, c.kept[i])
		return r.Talk - untilBeep - speech, errors.Join(err, lost)
	}
}

// speechIn returns the length of a message without its silence.
func speechIn(ctx context.Context, admin *api.Client, user, id string) (d time.Duration, err error) {
	file, err := admin.VoiceMessage(ctx, user, id)
	if err != nil {
		return 0, fmt.Errorf("play message %s of %s: %w", id, user, err)
	}
	pcm, err := wav.Decode(file, time.Hour)
	for frame := range slices.Chunk(pcm, g711.Rate/100) {
		if slices.Max(frame) > 1000 {
			d += 10 * time.Millisecond
		}
	}
	return d, err
}
