//go:build deb

package installed

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/test/e2e/baresip"
	"bellwether/appliance/test/e2e/process"
	"bellwether/appliance/test/e2e/sipp"
	"bellwether/controller/api"
	"bellwether/cscf/hss/digest"
)

const domain, password = "ims.test", "an open secret"

// firstCall has sipp, by UDP at one node, call baresip, which is at another one by TLS.
func firstCall(t *testing.T, from, to *machine) {
	accounts := fmt.Sprintf(`<sip:bob@%[1]s;transport=tls>;auth_user=bob@%[1]s;auth_pass=pw;outbound="sip:%s:5061;transport=tls";regint=600;answermode=auto;audio_codecs=PCMU`+"\n", domain, to.service())
	config := fmt.Sprintf("net_interface %s\naudio_source aubridge,a\naudio_player aubridge,a\naudio_alert aubridge,b\nmodule_path /usr/lib/baresip/modules\n"+
		"module g711.so\nmodule aubridge.so\nmodule_tmp account.so\nmodule_app menu.so\n", host(phonesAt))
	fields := fmt.Sprintf("SEQUENTIAL\nalice;%s;5090;[authentication username=alice@%s password=pw];bob\n", host(phonesAt), domain)
	dir := t.TempDir()
	bob := baresip.Start(t, process.Options{Name: "baresip", Dir: dir}, process.Files{"accounts": accounts, "config": config})
	defer func() { _, _ = bob.Cmd.Process.Signal(os.Interrupt), bob.Wait() }()
	bob.Await(t, 0, "TLS")
	bob.Await(t, 0, "200 OK")
	process.Files{"fields": fields}.Write(t, dir)
	to.do(t, "bellwether user show bob", fmt.Sprintf("tls %s:5061", to.service()))
	for _, scenario := range []string{"register", "caller"} {
		args := fmt.Sprintf("-sf ../../lab/bench/peer/files/%s.xml -inf %s/fields -i %s -p 5090 -m 1 -timeout 20s -timeout_error %s", scenario, dir, host(phonesAt), from.service())
		sipp.Start(t, process.Options{Name: scenario}, nil, strings.Fields(args)...).Succeeds(t)
	}
	bob.Await(t, 0, "Call established")
}

// withoutLoss lets something happen while phones at all nodes talk, ring, register and dial.
func withoutLoss(t *testing.T, all []*machine, name string, happen func() error) crowd.Verdict {
	ctx := t.Context()
	cfg := crowd.Config{Domain: domain, Password: password, Local: host(phonesAt), Calls: 9, Ringing: 6, Quiet: true, Pace: 50 * time.Millisecond, Load: crowd.Load{Registrations: 5, Calls: 5}}
	var subscribers []api.NewSubscriber
	for i := range cfg.Needed() + 24 {
		user := fmt.Sprint(name, i)
		impi := user + "@" + domain
		cfg.Users = append(cfg.Users, user)
		subscribers = append(subscribers, api.NewSubscriber{IMPI: impi, Realm: domain, Identities: []api.Identity{{URI: "sip:" + impi}},
			HA1: api.Credentials{MD5: digest.HA1(digest.MD5, impi, domain, password)}})
	}
	for _, m := range all {
		cfg.Proxies = append(cfg.Proxies, netip.AddrPortFrom(m.service(), 5060))
	}
	_, err := all[0].admin.ImportSubscribers(ctx, subscribers)
	must(t, err)
	c, err := crowd.Open(cfg)
	must(t, err)
	defer c.Close()
	must(t, c.Register(ctx))
	must(t, c.Cover(ctx, func(ctx context.Context, aor string) ([]string, error) {
		u, err := all[0].admin.User(ctx, aor)
		return []string{u.PCSCF.Home, u.SCSCF.Home}, err
	}))
	well(t, all)
	must(t, c.Prepare(ctx))
	working, rest := context.WithCancel(ctx)
	var work sync.WaitGroup
	work.Go(func() { c.Work(working) })
	v, err := c.Rehearse(ctx, name, func(context.Context) error { return happen() })
	rest()
	work.Wait()
	if t.Logf("%+v, meanwhile %+v", v, c.Done()); err != nil || v.Lost() {
		t.Fatalf("something was lost, or: %v", err)
	}
	return v
}
