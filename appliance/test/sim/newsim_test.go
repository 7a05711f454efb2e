//go:build !race || soak

package sim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/aka"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

const (
	oldSIM, newSIM = "001010000000001", "001010000000002"
	simNumber      = "4915112345678"
)

// oneNumber answers as Open5GS does, where one SIM has simNumber.
type oneNumber struct {
	everySIM
	holder atomic.Value
}

func (h *oneNumber) answer(ctx context.Context, peer string, m *diameter.Message) *diameter.Message {
	holder, _ := h.holder.Load().(string)
	return h.answerWith(ctx, peer, m, map[string]string{holder: simNumber})
}

// answerWith answers as Open5GS does, with the MSISDNs of some IMSIs.
func (h *everySIM) answerWith(ctx context.Context, peer string, m *diameter.Message, numbers map[string]string) *diameter.Message {
	impi, kind := m.Text(diameter.UserName), hss.AssignmentType(m.Uint32(diameter.ServerAssignmentType))
	switch {
	case m.Command == diameter.LocationInfo:
		return cx.Answer(open5GSsHost, m, diameter.SuccessServerNameNotStored)
	case m.Command != diameter.ServerAssignment || impi == "":
		return h.answer(ctx, peer, m)
	case kind != hss.Registration && kind != hss.ReRegistration:
		return cx.Answer(open5GSsHost, m, diameter.Success)
	}
	identities := "<BarringIndication>1</BarringIndication><Identity>sip:" + impi + "</Identity>"
	if number := numbers[api.ShortName(impi)]; number != "" {
		for _, uri := range []string{"sip:" + number + "@" + domain, "tel:" + number} {
			identities += "</PublicIdentity><PublicIdentity><Identity>" + uri + "</Identity>"
		}
	}
	return cx.Answer(open5GSsHost, m, diameter.Success, diameter.UserData.Text("<IMSSubscription><PrivateID>"+impi+
		"</PrivateID><ServiceProfile><PublicIdentity>"+identities+"</PublicIdentity></ServiceProfile></IMSSubscription>"))
}

func (c *cluster) switchOn(imsi string) *phone.Phone {
	p, err := phone.New(phone.Config{
		Machine: machine.Machine{Virtual: c.phones.Start(imsi)}, AOR: "sip:" + imsi + "@" + domain, SIM: aka.NewSIM(simKey, simKey), Domain: domain,
		LocalIP: address(100), Proxy: c.all[0].proxy(), Mode: phone.Answer, Quiet: true,
	})
	c.must(err)
	c.t.Cleanup(p.Close)
	return p
}

// deskBeside registers a local user.
func (c *cluster) deskBeside() *phone.Phone {
	c.must(c.addUsers(c.all[0], "desk"))
	p, err := phone.New(phone.Config{
		Machine: machine.Machine{Virtual: c.phones.Start("desk")}, AOR: "sip:desk@" + domain, Password: "simulated", Domain: domain,
		LocalIP: address(100), Proxy: c.all[0].proxy(), ToneHz: 440,
	})
	c.must(err)
	c.t.Cleanup(p.Close)
	c.must(p.Register(c.t.Context()))
	return p
}

// setUpSIM gives a user who has never registered a name, a mailbox with a message, services, a
// group and a route. The result checks that a SIM has them all.
func (c *cluster) setUpSIM(imsi string) (has func(imsi string)) {
	ctx, admin := c.t.Context(), c.all[0].admin
	c.cxNode()
	c.set("dial.country", "DE")
	desk := c.deskBeside()
	u := api.SubscriberUpdate{IMPI: imsi + "@" + domain, Name: "Gate"}
	u.Intent, u.Details = api.SetUser, api.UserDetails{
		Mailbox:  &api.MailboxChange{PIN: "7391", Greeting: wav.Encode(ivrtest.Tone(600, 100*ms))},
		Caller:   &api.CallerChange{MaxCalls: "3"},
		Services: &api.ServicesChange{ForwardBusy: new("desk")}, PublicNumbers: []string{mailboxNumber},
	}
	_, err := admin.MergeUser(ctx, u, false)
	c.must(err)
	_, err = admin.SetRingGroup(ctx, api.RingGroupChange{Number: "600", Members: []string{"+" + simNumber}})
	c.must(err)

	time.Sleep(3 * time.Second)
	_, err = desk.Call(ctx, "tel:+"+simNumber, phone.CallOptions{Hold: 3 * time.Second})
	c.must(errors.Join(err, desk.Unregister(ctx)))

	return func(imsi string) {
		c.t.Helper()
		c.await(imsi+" has all of the user", func() error {
			sub, err1 := admin.Subscriber(ctx, imsi)
			box, err2 := admin.Mailbox(ctx, imsi)
			services, err3 := admin.UserServices(ctx, imsi)
			references, err4 := admin.References(ctx, imsi)
			if err := errors.Join(err1, err2, err3, err4); err != nil {
				return err
			}
			if !sub.External || sub.Name != "Gate" || !box.HasPIN || !box.OwnGreeting || len(box.Messages) != 1 || !box.SetAsideUntil.IsZero() ||
				len(services) != 1 || services[0].ForwardBusy.To != "desk" || len(references) != 2 {
				return fmt.Errorf("it has %+v, %+v, %+v and %+v", sub, box, services, references)
			}
			_, err := admin.VoiceMessage(ctx, imsi, box.Messages[0].ID)
			return err
		})
	}
}

//test:long
func TestAUserOfAnOutsideHSSLasts(t *testing.T) {
	story := func(name string, run func(c *cluster, h *oneNumber, has func(imsi string))) {
		h := new(oneNumber)
		h.holder.Store(oldSIM)
		simulate(t, name, setup{1, 1, methods[0]}, func(c *cluster) {
			has := c.setUpSIM(oldSIM)
			has(oldSIM)
			run(c, h, has)
		}, withHSS([]string{domain}, h.answer))
	}
	for _, first := range []string{"the new SIM", "the operator"} {
		story("a SIM is replaced, and "+first+" is first", func(c *cluster, h *oneNumber, has func(string)) {
			ctx, admin, sims := c.t.Context(), c.all[0].admin, api.HSSReplacement{Old: oldSIM, New: newSIM}
			c.must(c.switchOn(oldSIM).Register(ctx))
			if _, err := admin.ReplaceSIM(ctx, sims); err == nil || !strings.Contains(err.Error(), "still has") {
				c.t.Fatalf("before the HSS has moved the number: %v", err)
			}
			h.holder.Store(newSIM)
			handset := c.switchOn(newSIM)
			if first == "the new SIM" {
				c.must(handset.Register(ctx))
				if box, err := admin.Mailbox(ctx, newSIM); err != nil || box.Enabled {
					c.t.Errorf("the new holder has %+v, %v", box, err)
				}
			}
			_, err := admin.ReplaceSIM(ctx, sims)
			c.must(errors.Join(err, handset.Register(ctx)))
			has(newSIM)
			page, err := admin.Users(ctx, api.UserQuery{Match: "+" + simNumber})
			if err != nil || len(page.Users) != 1 || page.Users[0].Identity != "sip:+"+simNumber+"@"+domain || page.Users[0].IMPI != newSIM+"@"+domain {
				c.t.Fatalf("the list is %+v, %v", page.Users, err)
			}
			_, err = admin.User(ctx, page.Users[0].Identity)
			c.must(err)
		})
	}
	story("through the night and a restore, until the operator removes it", func(c *cluster, _ *oneNumber, has func(string)) {
		ctx, n := c.t.Context(), c.all[0]
		handset := c.switchOn(oldSIM)
		c.must(errors.Join(handset.Register(ctx), handset.Unregister(ctx)))
		time.Sleep(3 * time.Second)
		if all, err := n.admin.Extensions(ctx); err != nil || len(all) != 1 || !strings.Contains(all[0].Group.Members[0].Problem, "not registered") {
			c.t.Errorf("the groups are %+v, %v", all, err)
		}
		made, err := n.admin.Backup(ctx, "")
		c.must(err)
		n.powerOff()
		n.restore(made)
		n.boot()
		c.await("the cluster is whole", c.healthy)
		has(oldSIM)

		c.cxNode()
		u := api.SubscriberUpdate{IMPI: "+" + simNumber + "@" + domain, Name: "Gate"}
		u.Intent = api.SetUser
		_, err = n.admin.MergeUser(ctx, u, false)
		c.must(errors.Join(err, n.admin.RemoveSubscriber(ctx, oldSIM+"@"+domain)))
		if sub, err := n.admin.Subscriber(ctx, "+"+simNumber); err == nil {
			c.t.Errorf("the number is still that of %+v", sub)
		}
		c.must(handset.Register(ctx))
		sub, err1 := n.admin.Subscriber(ctx, oldSIM)
		box, err2 := n.admin.Mailbox(ctx, oldSIM)
		if c.must(errors.Join(err1, err2)); sub.Name != "" || box.Enabled {
			c.t.Errorf("the SIM's next holder has %+v and %+v", sub, box)
		}
	})
}

func TestACommandNamesAUserWhoHasNeverRegistered(t *testing.T) {
	h := new(oneNumber)
	h.holder.Store(oldSIM)
	simulate(t, "by the IMSI", setup{1, 1, methods[0]}, func(c *cluster) {
		ctx, admin := c.t.Context(), c.all[0].admin
		c.cxNode()
		handset, desk := c.switchOn(oldSIM), c.deskBeside()
		failure := func(_ any, err error) error { return err }
		for name, command := range map[string]func(user string) error{
			"voicemail set": func(user string) error { return failure(admin.SetMailbox(ctx, user, api.MailboxChange{})) },
			"user services": func(user string) error {
				return failure(admin.SetUserServices(ctx, api.ServicesChange{User: user, DoNotDisturb: new(true)}))
			},
			"caller set": func(user string) error {
				return failure(admin.SetCaller(ctx, api.CallerChange{User: user, MaxCalls: "3"}))
			},
			"route add": func(user string) error {
				return failure(admin.PutRoutes(ctx, api.RouteChange{Routes: []api.Route{{Match: mailboxNumber, Users: []string{user}}}}))
			},
			"group set": func(user string) error {
				return failure(admin.SetRingGroup(ctx, api.RingGroupChange{Number: "600", Members: []string{user}}))
			},
		} {
			if err := command("999990000000001"); err == nil {
				c.t.Errorf("%s takes a user whom the HSS lacks", name)
			}
			if err := command(oldSIM); err != nil {
				c.t.Fatalf("%s: %v", name, err)
			}
			time.Sleep(3 * time.Second)
			if name == "route add" || name == "group set" {
				c.must(handset.Register(ctx))
				number := map[string]string{"route add": mailboxNumber, "group set": "600"}[name]
				if r, err := desk.Call(ctx, "sip:"+number+"@"+domain, phone.CallOptions{Hold: time.Second}); r.Status != 200 {
					c.t.Errorf("after %s, %s gives %d, %v", name, number, r.Status, err)
				}
				c.must(handset.Unregister(ctx))
			}
			c.must(admin.RemoveSubscriber(ctx, oldSIM+"@"+domain))
		}
	}, withHSS([]string{domain}, h.answer))
}
