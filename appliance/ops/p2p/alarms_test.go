package p2p

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/monitor/notify"
)

// pager is a webhook.
type pager struct {
	t   *testing.T
	url string

	mu  sync.Mutex
	got []notify.Message
}

func newPager(t *testing.T, m machine.Machine, at netip.Addr) *pager {
	address := netip.AddrPortFrom(at, 8080).String()
	l, err := m.Listen(net.ListenConfig{}, "tcp", address)
	must(t, err)
	p := &pager{t: t, url: "http://" + address + "/hook?key=s3cret"}
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var message notify.Message
		if err := json.NewDecoder(r.Body).Decode(&message); err != nil || r.URL.RawQuery != "key=s3cret" {
			t.Errorf("the webhook gets %v, %v", r.URL, err)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		// The disk is that of the machine that runs the test, and a backup may fall into any outage.
		if code := message.Alarm.Code; !strings.HasPrefix(code, "disk_low") && !strings.HasPrefix(code, "backup_incomplete") {
			p.got = append(p.got, message)
		}
	})}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return p
}

// hears checks all that arrives within a time: for each message, how its event, code and text begin.
func (p *pager) hears(within time.Duration, want ...string) {
	p.t.Helper()
	time.Sleep(within)
	p.mu.Lock()
	defer p.mu.Unlock()
	var got []string
	for _, m := range p.got {
		got = append(got, fmt.Sprint(m.Event, " ", m.Alarm.Code, " ", m.Alarm.Text))
	}
	p.got = nil
	if !slices.EqualFunc(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)), strings.HasPrefix) {
		p.t.Fatalf("the webhook gets %q, want %q", got, want)
	}
}

// wan is a ring whose PNs have a machine each, and a webhook that all reach.
type wan struct {
	*pager
	net   *virtual.Network
	hosts []*virtual.Host
	pns   []*node
}

// simulateWAN runs a ring whose last PN is an ordinary node.
func simulateWAN(t *testing.T, size int, test func(*testing.T, *wan)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(5 * time.Minute) }) // for the last timeouts
		w := &wan{net: virtual.NewNetwork(1)}
		add := func(at netip.Addr) machine.Machine {
			w.hosts = append(w.hosts, w.net.AddHost(at))
			process := w.hosts[len(w.hosts)-1].Start("pn")
			t.Cleanup(process.Kill)
			return machine.Machine{Virtual: struct{ machine.Virtual }{process}}
		}
		ring, err := NewRing(domain, nil)
		must(t, err)
		for i := range size {
			s := &Settings{Ring: ring, SIPPort: 5060, RingPort: 7500, CA: true}
			if i > 0 {
				s = settingsOf(t, w.pns[0].newToken(t))
			}
			s.Address, s.RingPort, s.Ordinary = netip.AddrFrom4([4]byte{10, byte(i + 1), 0, 1}), 7500, i == size-1
			w.pns = append(w.pns, startOn(t, Node{Dir: newDir(t), Machine: add(s.Address)}, s))
		}
		at := netip.MustParseAddr("192.0.2.80")
		w.pager = newPager(t, add(at), at)
		operate(t, w.pns[1]).set("alarms.webhook", w.url)
		w.hears(2 * time.Minute)
		test(t, w)
	})
}

// cut loses the packets between the first PNs and the others.
func (w *wan) cut(first int) {
	for _, a := range w.hosts[:first] {
		for _, b := range w.hosts[first:len(w.pns)] {
			w.net.Cut(a, b)
			w.net.Cut(b, a)
		}
	}
}

func (w *wan) restart(t *testing.T, i int, host string) {
	w.pns[i].stop()
	w.pns[i] = startOn(t, Node{Dir: w.pns[i].Dir, Machine: w.pns[i].Machine, DefaultName: NameOfHost(host)}, nil)
}

//test:long
func TestAPNThatIsDownIsSentOnce(t *testing.T) {
	simulateWAN(t, 4, func(t *testing.T, w *wan) {
		for _, i := range []int{2, 0, 3} { // the first is the one that sends, and the last an ordinary node
			down := "node_down:" + string(w.pns[i].Peer())
			w.pns[i].stop()
			w.hears(30*time.Second, "raised "+down)
			w.hears(2 * time.Minute)
			w.restart(t, i, "")
			w.hears(2*time.Minute, "ended "+down)
		}
		w.restart(t, 1, "")
		w.hears(2 * time.Minute)

		must(t, w.pns[1].SetPN(t.Context(), "10.4.0.1", api.PNSettings{Name: new("ship")}))
		w.pns[3].stop()
		w.hears(3*time.Minute, "raised node_down:10.4.0.1:7500 PN ship is down")
		w.pns[0].change(t, w.pns[3].to(api.RemovePNOp))
		w.hears(30*time.Second, "ended node_down:10.4.0.1:7500 PN ship is down")
	})
}

//test:long
func TestEachSideOfACutSendsItsAlarmsOnce(t *testing.T) {
	simulateWAN(t, 4, func(t *testing.T, w *wan) {
		for first, codes := range map[int][]string{
			2: {"node_down:10.1", "node_down:10.2", "node_down:10.3", "node_down:10.4"},
			3: {"cut_off", "node_down:10.4"},
		} {
			var raised, ended []string
			for _, code := range codes {
				raised, ended = append(raised, "raised "+code), append(ended, "ended "+code)
			}
			w.cut(first)
			w.hears(2*time.Minute, raised...)
			w.net.Restore()
			w.hears(2*time.Minute, ended...)
		}
	})
}

func TestARemovedHolderIsAnAlarmUntilTheCAIsReplaced(t *testing.T) {
	simulateWAN(t, 3, func(t *testing.T, w *wan) {
		holder, stolen, other := w.pns[0], w.pns[1], w.pns[2]
		ca := holder.change(t, stolen.to(api.AddHolderOp)).CA
		stolen.stop()
		holder.change(t, stolen.to(api.RemovePNOp))
		w.hears(time.Minute, "raised ca_exposed:"+ca)
		other.change(t, installing(holder.change(t, api.RingTrustChange{Op: api.ReplaceCAOp}).Token))
		w.hears(2 * time.Minute)
		if a := awaitStatus(t, adminOf(t, other), "2/2 up, 0 subscribers, 0 users, ca_exposed").Alarms[0]; a.Severity != "critical" || !strings.Contains(a.Text, ca) {
			t.Errorf("the alarm is %+v", a)
		}
		holder.change(t, api.RingTrustChange{Op: api.FinishCAOp})
		w.hears(time.Minute, "ended ca_exposed:"+ca)
	})
}

func TestAnEmergencyCallInARingIsSent(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 3, "101")
		o, w := operate(t, ring[2]), newPager(t, machineOf(t), newAddress())
		o.set("dial.country", "DE")
		o.set("alarms.webhook", w.url)
		provider, alice := o.provider("own", nil), newPhone(t, "101", ring[2], false)
		o.route(api.Route{Match: "+4930555000", Users: []string{"101"}})
		alice.register(200)
		w.hears(2 * time.Minute)
		alice.dial(number("112"))
		invite := provider.expect("INVITE")
		provider.respond(invite, 180)
		w.hears(2*time.Second, "raised emergency_call:")
		provider.respond(invite, 486)
		provider.expect("ACK")
		provider.refusesAll(486, "110")
		time.Sleep(2 * time.Second)
		w.mu.Lock()
		defer w.mu.Unlock()
		if len(w.got) != 1 || !strings.Contains(w.got[0].Alarm.Text, "from sip:101@example.org to ") || !strings.Contains(w.got[0].Alarm.Text, "failed with 486 Busy Here over trunk own; dialled at the site "+string(ring[2].Peer())) {
			t.Errorf("the webhook gets %+v", w.got)
		}
	})
}

func TestAnAlarmThatFollowsFromAnotherPNsPhonesIsSent(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 3, "101")
		slices.SortFunc(ring, func(a, b *node) int { return strings.Compare(string(a.Peer()), string(b.Peer())) })
		o, w := operate(t, ring[1]), newPager(t, machineOf(t), newAddress())
		o.set("dial.country", "DE")
		o.set("alarms.webhook", w.url)
		o.provider("own", nil)
		o.route(api.Route{Match: "+4930555000", Users: []string{"101"}})
		w.hears(3 * time.Minute)
		newPhone(t, "101", ring[2], false).register(200)
		w.hears(3*time.Minute, "raised no_emergency_route:"+string(ring[2].Peer()))
		o.change("own", func(s *api.TrunkSettings) { s.ShareEmergency = true })
		w.hears(30*time.Second, "ended no_emergency_route")
	})
}

func TestOnlyTheHostOfARingsWebhookIsShown(t *testing.T) {
	simulate(t, func(t *testing.T) {
		o, w := operate(t, newRing(t, 1, "101")[0]), newPager(t, machineOf(t), newAddress())
		for name, value := range map[string]string{"alarms.webhook": "hooks.example.org/s3cret", "alarms.syslog": "10.0.0.9"} {
			_, err := o.Set(t.Context(), name, value)
			refusedAs(t, err, api.Invalid, "; write ")
			if strings.Contains(err.Error(), "s3cret") {
				t.Errorf("the error is %v", err)
			}
		}
		set, err := o.Set(t.Context(), "alarms.webhook", w.url)
		must(t, err)
		o.set("alarms.webhook", set.Value) // as an unchanged form does
		all, err := o.Settings(t.Context())
		if shown := fmt.Sprint(set, all); err != nil || strings.Contains(shown, "s3cret") || !strings.HasSuffix(set.Value, ":8080/...") {
			t.Errorf("the settings are %s, %v", shown, err)
		}
		alice := newPhone(t, "101", o.at, false)
		alice.dial("tel:112")
		alice.expect(380)
		w.hears(5*time.Second, "raised emergency_call:")
	})
}
