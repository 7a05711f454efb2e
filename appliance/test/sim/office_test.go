//go:build !race || soak

package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/state"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

const (
	mailboxUser   = "sip:away@" + domain
	mailboxNumber = "+4930555100"
	outsideNumber = "+4940555200"
	// untilBeep is the time from the answer to the end of the beep.
	untilBeep = 660 * ms
	// longestMessage is below the limit of a recording.
	longestMessage = 20 * time.Second
)

// office is a trunk and a mailbox. During each step of a fault a desk phone has a call over
// the trunk, and both that phone and a caller on the trunk leave a message.
type office struct {
	c              *cluster
	desk, provider *phone.Phone
	at             *node    // whose media server takes the messages of the next step; nil: any
	kept           []string // the messages of the last step, which have to outlast the next one
}

func withOffice(c *cluster) { c.office = &office{c: c} }

// movesMediaServer names one fault for each way in which the media server gets a successor.
// Audio costs CPU, so in the gate only these have an office.
var movesMediaServer = []string{"worker killed", "node rebooted", "node drained", "all nodes rebooted", "node cut from the nodes", "journal full"}

// atMediaServer has a fault of a new cluster hit the node with the mailboxes, and the recordings there.
func atMediaServer(f fault) fault {
	return fault{name: f.name, run: func(s *scene) {
		st, err := s.a.status()
		s.must(err)
		workers := slices.DeleteFunc(st.Workers, func(w api.Worker) bool { return w.ID[0] != 'v' })
		n := s.named(slices.MinFunc(workers, func(a, b api.Worker) int { return cmp.Compare(a.Group, b.Group) }).Serving)
		if s.b == n {
			s.b = s.a
		}
		s.a, s.office.at = n, n
		s.story.tell("  now a is %v, b is %v", s.a, s.b)
		f.run(s)
	}}
}

func (o *office) open() {
	c := o.c
	ctx, admin := c.t.Context(), c.all[0].admin
	cfg := phone.Config{
		Machine: machine.Machine{Virtual: c.phones.Start("office")}, AOR: "sip:desk@" + domain, Password: "simulated", Domain: domain,
		LocalIP: address(100), Proxy: pick(c, c.all...).proxy(), Mode: phone.Answer, ToneHz: 440,
	}
	_, err := admin.ImportSubscribers(ctx, crowd.Config{Domain: domain, Password: cfg.Password, Users: []string{"desk", "away"}}.Subscribers())
	c.must(err)
	o.desk, err = phone.New(cfg)
	c.must(err)
	cfg.Machine.Virtual, cfg.AOR, cfg.Proxy = c.provider.Start("provider"), "sip:"+outsideNumber+"@provider.test", c.all[0].proxy()
	cfg.LocalIP, cfg.Port = address(101), 5060
	o.provider, err = phone.New(cfg)
	c.must(err)

	trunk := api.DefaultTrunk()
	trunk.Name, trunk.Server, trunk.Transport, trunk.Number = "provider", address(101).String(), "udp", mailboxNumber
	trunk.Relay = "never"
	c.set(state.MediaRelaySetting, state.RelayNever)
	c.set(state.CountrySetting, "DE")
	_, err = admin.PutTrunk(ctx, api.TrunkChange{Settings: trunk})
	c.must(err)
	c.await("the mailbox is created", func() error {
		_, err := admin.SetMailbox(ctx, mailboxUser, api.MailboxChange{Greeting: wav.Encode(ivrtest.Tone(600, 100*ms))})
		return err
	})
	_, err = admin.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{{Match: outsideNumber, Trunk: trunk.Name}, {Match: mailboxNumber, Voicemail: mailboxUser}}})
	c.must(err)
}

func (n *node) proxy() netip.AddrPort { return netip.AddrPortFrom(n.cfg.SIP.Address, n.cfg.SIP.PCSCF) }

// outside returns the hosts that are no nodes.
func (c *cluster) outside() []*virtual.Host {
	if c.office == nil {
		return append([]*virtual.Host{c.phones}, c.parties...)
	}
	return []*virtual.Host{c.phones, c.provider}
}

func (o *office) close() {
	for _, p := range []*phone.Phone{o.desk, o.provider} {
		if p != nil {
			p.Close()
		}
	}
}

// officeCall is a call that is answered.
type officeCall struct {
	*phone.Talk
	ended  chan error
	result phone.Result // once it has ended
}

func (o *office) call(from *phone.Phone, to string, limit time.Duration) *officeCall {
	k, up := &officeCall{ended: make(chan error, 1)}, make(chan *phone.Talk, 1)
	go func() {
		var err error
		k.result, err = from.Call(o.c.t.Context(), to, phone.CallOptions{Hold: limit, OnTalk: func(t *phone.Talk) { up <- t }})
		k.ended <- err
	}()
	select {
	case k.Talk = <-up:
	case err := <-k.ended:
		o.c.t.Fatalf("the call to %s is not answered: %d %s, %v", to, k.result.Status, k.result.Reason, err)
	}
	return k
}

func (k *officeCall) end() error {
	select {
	case <-k.FarEnded():
		return errors.Join(fmt.Errorf("the cluster has ended the call to %s", k.Peer), <-k.ended)
	default:
		k.HangUp()
		return <-k.ended
	}
}

// officeCalls are those of one step. nil stands for a cluster without an office.
type officeCalls struct {
	*office
	trunk    *officeCall
	messages map[string]*officeCall // by a part of the caller's name
	dialled  chan error             // the end of the call of dial; nil without one
}

// begin returns when the callers have spoken enough for a message.
func (o *office) begin() *officeCalls {
	if o == nil {
		return nil
	}
	o.c.must(o.desk.Register(o.c.t.Context()))
	calls := &officeCalls{office: o, messages: map[string]*officeCall{
		"desk@":       o.callAt(o.at, o.desk, mailboxUser),
		outsideNumber: o.callAt(o.at, o.provider, "sip:"+mailboxNumber+"@"+domain),
	}}
	o.at = nil
	time.Sleep(untilBeep + 500*ms)
	calls.trunk = o.call(o.desk, "tel:"+outsideNumber, 0)
	return calls
}

// dial begins a call to the media server that the fault meets halfway. It may be refused, but
// once answered it has to get audio.
func (o *officeCalls) dial(wanted bool) {
	if o == nil || !wanted {
		return
	}
	o.dialled = make(chan error, 1)
	time.AfterFunc(o.c.upTo(40*ms), func() {
		ctx, cancel := context.WithCancel(o.c.t.Context())
		defer cancel()
		const enough = 25 // packets
		r, err := o.desk.Call(ctx, "sip:*98@"+domain, phone.CallOptions{Hold: longestMessage, OnTalk: func(t *phone.Talk) {
			for ctx.Err() == nil && t.RTPReceived() < enough {
				time.Sleep(pace)
			}
			t.HangUp()
		}})
		if err == nil && r.Status != 480 && r.RTPReceived < enough {
			err = fmt.Errorf("the call in flight to the media server: %d %s, with %d packets", r.Status, r.Reason, r.RTPReceived)
		}
		o.dialled <- err
	})
}

// hangUpSoon has one of the callers hang up, often during the outage.
func (o *officeCalls) hangUpSoon() {
	if o != nil {
		time.AfterFunc(o.c.upTo(time.Second), o.messages[pick(o.c, "desk@", outsideNumber)].HangUp)
	}
}

// verdict ends the calls, and returns the most speech that a message lacks.
func (o *officeCalls) verdict() (lost time.Duration, err error) {
	if o == nil {
		return 0, nil
	}
	for _, k := range o.messages {
		err = errors.Join(err, k.end())
	}
	if o.dialled != nil {
		err = errors.Join(err, <-o.dialled)
	}
	if err = errors.Join(err, o.trunk.Hold(o.c.t.Context()), o.trunk.end()); err != nil {
		return 0, err
	}
	var fresh []string
	err = o.ask(func(ctx context.Context, admin *api.Client) (err error) {
		fresh, lost, err = o.listen(ctx, admin)
		return err
	})
	for _, id := range o.kept {
		err = errors.Join(err, o.ask(func(ctx context.Context, admin *api.Client) error {
			return admin.DeleteVoiceMessage(ctx, mailboxUser, id)
		}))
	}
	o.kept = fresh
	return lost, err
}

// ask tries the nodes in turn, since some may be down.
func (o *office) ask(request func(context.Context, *api.Client) error) error {
	return poll(func() (failures error) {
		for _, n := range o.c.all {
			ctx, cancel := context.WithTimeout(o.c.t.Context(), time.Second)
			err := request(ctx, n.admin)
			if cancel(); err == nil {
				return nil
			}
			failures = errors.Join(failures, fmt.Errorf("%v: %w", n, err))
		}
		return failures
	})
}

// listen plays all messages: the earlier ones, and exactly one of each caller.
func (o *officeCalls) listen(ctx context.Context, admin *api.Client) (fresh []string, lost time.Duration, err error) {
	b, err := admin.Mailbox(ctx, mailboxUser)
	if err != nil {
		return nil, 0, err
	}
	if len(b.Messages) != len(o.kept)+len(o.messages) {
		return nil, 0, fmt.Errorf("the mailbox has %+v, want %v and %d more", b.Messages, o.kept, len(o.messages))
	}
	for _, id := range o.kept {
		if _, err := admin.VoiceMessage(ctx, mailboxUser, id); err != nil {
			return nil, 0, fmt.Errorf("the earlier message %s: %w", id, err)
		}
	}
	for caller, k := range o.messages {
		i := slices.IndexFunc(b.Messages, func(m api.VoiceMessage) bool {
			return !slices.Contains(o.kept, m.ID) && strings.Contains(m.From, caller)
		})
		if i < 0 {
			return nil, 0, fmt.Errorf("the message of %s is not in %+v", caller, b.Messages)
		}
		file, err := admin.VoiceMessage(ctx, mailboxUser, b.Messages[i].ID)
		if err != nil {
			return nil, 0, err
		}
		pcm, err := wav.Decode(file, time.Hour)
		if err != nil {
			return nil, 0, err
		}
		fresh, lost = append(fresh, b.Messages[i].ID), max(lost, k.result.Talk-untilBeep-sound(pcm))
	}
	return fresh, lost, nil
}

// sound is the length of audio without its silence.
func sound(pcm []int16) (d time.Duration) {
	for frame := range slices.Chunk(pcm, g711.Rate/100) {
		if slices.Max(frame) > 1000 {
			d += 10 * ms
		}
	}
	return d
}
