//go:build !race || soak

package sim

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/cscf/hss/aka"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

// The UPF masquerades towards all but the service addresses, and the media server has none of those.
//
//test:long
func TestAHandsetLeavesAMessageThroughTheMasqueradeOfTheUPF(t *testing.T) {
	simulate(t, "masquerade", setup{1, 3, methods[0]}, func(c *cluster) {
		ctx, admin, at := c.t.Context(), c.all[0].admin, netip.MustParseAddr("10.45.0.2")
		var services []netip.Addr
		for _, n := range c.all {
			services = append(services, n.proxy().Addr())
		}
		c.net.AddNAT(address(102), netip.PrefixFrom(at, 16), false)
		c.net.Exempt(at, services...)
		host := c.net.AddHost(at)
		defer host.PowerOff()

		impi, key := "001010000000001@"+domain, hex.EncodeToString(simKey[:])
		c.must(admin.AddSubscriber(ctx, api.NewSubscriber{
			IMPI: impi, Realm: domain, Identities: []api.Identity{{URI: "sip:" + impi}}, AKA: &api.AKA{K: key, OPc: key, AMF: "8000"},
		}, true))
		_, err := admin.ImportSubscribers(ctx, crowd.Config{Domain: domain, Password: "simulated", Users: []string{"away"}}.Subscribers())
		c.must(err)
		c.await("the mailbox is created", func() error {
			_, err := admin.SetMailbox(ctx, mailboxUser, api.MailboxChange{Greeting: wav.Encode(ivrtest.Tone(600, 100*ms))})
			return err
		})
		c.await("the pair is in sync", c.healthy)
		p, err := phone.New(phone.Config{
			Machine: machine.Machine{Virtual: host.Start("handset")}, AOR: "sip:" + impi, SIM: aka.NewSIM(simKey, simKey), Domain: domain,
			LocalIP: at, Proxy: c.all[0].proxy(), ToneHz: 440,
		})
		c.must(err)
		defer p.Close()
		c.must(p.Register(ctx))

		const speech = 2 * time.Second
		k := (&office{c: c}).call(p, mailboxUser, time.Minute)
		time.Sleep(untilBeep + speech)
		c.must(k.end())
		var b api.Mailbox
		c.await("the message is stored", func() (err error) {
			if b, err = admin.Mailbox(ctx, mailboxUser); err == nil && len(b.Messages) != 1 {
				return fmt.Errorf("the mailbox has %+v", b.Messages)
			}
			return err
		})
		file, err := admin.VoiceMessage(ctx, mailboxUser, b.Messages[0].ID)
		c.must(err)
		pcm, err := wav.Decode(file, time.Hour)
		c.must(err)
		if got := sound(pcm); got < speech-200*ms || k.result.RTPReceived == 0 {
			c.t.Errorf("the message has %v of %v, and the caller got %d packets", got, speech, k.result.RTPReceived)
		}
	})
}
