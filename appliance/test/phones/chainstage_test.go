//go:build interop

package phones

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/asterisk"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
	"bellwether/appliance/test/sim/chain"
	"bellwether/appliance/test/sim/operator"
)

// equipment has the habits of the programs. 21 and 25 are baresip, 22 and 24 linphonec, and 23 is
// Asterisk with a baresip as its handset. The outside parties are baresips at another Asterisk.
var equipment = chain.Site{
	"site":     {"office", "nodes=3"},
	"provider": {"codecs=pcma", "waits", "hides-hold"},
	"21":       {"nat=inner", "codecs=pcmu,pcma", "rings=120s", "leaves-failed", "keeps-from", "lacks=answer-two,redirect,join,replaces,unplug"},
	"22":       {"nat=outer", "ports=changed", "codecs=opus,pcmu,pcma", "rings=30s", "own-music", "one-each", "declines-again", "lacks=dial-ringing,refresh,unplug"},
	"23":       {"nat=inner", "codecs=pcma,pcmu", "rings=120s", "pbx", "takes-merged", "lacks=answer-two,redirect,transfer,join,refresh,unplug"},
	"24":       {"tcp", "codecs=opus,pcmu,pcma", "rings=30s", "own-music", "one-each", "declines-again", "lacks=dial-ringing,refresh,unplug"},
	"25":       {"tcp", "codecs=pcmu,pcma", "rings=120s", "leaves-failed", "keeps-from", "lacks=answer-two,redirect,join,replaces,unplug"},
	"x1":       {"rings=120s", "lacks=answer-two,refresh"},
	"x2":       {"rings=120s", "lacks=answer-two,refresh"},
	"x3":       {"rings=120s", "lacks=answer-two,refresh"},
}

// asteriskPhone is pjsip.conf of an Asterisk that registers a user at a server.
const asteriskPhone = `[office]
type=registration
server_uri=sip:%[2]s
client_uri=sip:%[1]s@%[2]s
contact_user=%[1]s
outbound_auth=office
[office]
type=auth
username=%[1]s
password=%[3]s
[office]
type=aor
contact=sip:%[2]s
[office]
type=identify
endpoint=office
match=%[2]s
[office]
type=endpoint
aors=office
outbound_auth=office
from_user=%[1]s
from_domain=%[2]s
allow=alaw,ulaw
direct_media=no
moh_passthrough=yes
`

// chainStage is a chain.Stage: three nodes behind an office's NAT router, with the equipment.
type chainStage struct {
	operator.Operator
	t         *testing.T
	users     map[string]user
	asterisks []*asterisk.Server
}

func newChainStage(t *testing.T) *chainStage {
	internet := netns.NewLAN(t, [3]byte{198, 51, 100})
	router := netns.NewNAT(t, internet, 1, [3]byte{10, 89, 0}, "")
	o := newOfficeOn(t, router.Private, router.NewHost)
	s := &chainStage{Context: t.Context(), Admin: o.server().Admin, t: t, users: map[string]user{}}
	operate(t, o.server(), "worker add v2 --kind voicemail --yes --node n2", "worker add v3 --kind voicemail --yes --node n3")
	for _, name := range chain.Users {
		operate(t, o.server(), "subscriber add "+name+" --password-stdin")
	}
	dir, server := t.TempDir(), o.server().Service.String()
	add := func(name string, start func(*testing.T, netns.Namespace, account, string) user, ns netns.Namespace, a account) {
		microphone := writeFile(t, dir, name+".wav", string(operator.Recording(name, 10*time.Minute))) // baresip hangs up at its end
		s.users[name] = start(t, ns, a, microphone)
	}

	endpoints := asterisk.Account(operator.Account, customer+"alaw")
	for _, name := range chain.Outside {
		endpoints += asterisk.Account(chain.Public(name), customer+"ulaw")
	}
	s.asterisks = append(s.asterisks, asterisk.Start(t, internet.NewHost(t, 50), "provider", asterisk.Config{
		Endpoints: endpoints,
		DialPlan:  "exten=_+49171X.,1,Dial(PJSIP/${EXTEN})\nexten=_+4930X.,1,Dial(PJSIP/${EXTEN}@" + operator.Account + ")",
	}))
	for i, name := range chain.Outside {
		add(name, newBaresipUser, internet.NewHost(t, 51+i), account{chain.Public(name), e2e.Password, internet.Addr(50).String(), "udp"})
	}
	must(t, s.Connect(equipment, internet.Addr(50), e2e.Password))

	add("21", newBaresipUser, o.nats[0].NewHost(t, 21), account{"21", e2e.Password, server, "udp"})
	add("22", newLinphoneUser, o.nats[1].NewHost(t, 22), account{"22", e2e.Password, server, "udp"})
	add("24", newLinphoneUser, router.NewHost(t, 24), account{"24", e2e.Password, server, "tcp"})
	add("25", newBaresipUser, router.NewHost(t, 25), account{"25", e2e.Password, server, "tcp"})
	s.asterisks = append(s.asterisks, asterisk.Start(t, o.nats[0].NewHost(t, 23), "23", asterisk.Config{
		Files:     process.Files{"features.conf": "[general]\npickupexten=*88\n"}, // *8 is for the office
		Modules:   "res_pjsip_outbound_authenticator_digest res_pjsip_outbound_registration",
		Endpoints: fmt.Sprintf(asteriskPhone, "23", server, e2e.Password) + asterisk.Account("handset", "direct_media=no"),
		DialPlan: "exten=23,1,Dial(PJSIP/handset)\nexten=_[*+0-9].,1,Dial(PJSIP/${EXTEN}@office)\nsame=n,Hangup()\n" +
			"exten=external_replaces,1,Dial(PJSIP/office/${SIPREFERTOHDR})\nsame=n,Hangup()", // as its manual has it for a remote attended transfer
	}))
	add("23", newBaresipUser, o.nats[0].NewHost(t, 33), account{"handset", e2e.Password, o.nats[0].Private.Addr(23).String(), "udp"})
	o.checkFlow(t, account{user: "23", transport: "udp"})
	operate(t, o.server(), "trunk test provider")
	e2e.Settle(t, o.cluster.Nodes...)
	return s
}

func (s *chainStage) Do(a chain.Action) (chain.Damage, error) {
	switch {
	case a.IsSetting():
		return chain.Damage{}, s.Set(a)
	case a.Verb == "wait":
		return chain.Damage{}, nil
	}
	return chain.Damage{}, s.users[a.Party].do(a)
}

func (s *chainStage) Listen(d time.Duration) map[string]chain.View {
	stops, views := map[string]func() []int16{}, map[string]chain.View{}
	for name, u := range s.users {
		stops[name] = u.listen()
	}
	<-time.After(d)
	for name, u := range s.users {
		views[name] = u.view(stops[name](), int(d.Seconds()*chain.Rate))
	}
	return views
}

func (s *chainStage) HangUp(party string, ringing bool) { s.users[party].hangUpAll(ringing) }

func (s *chainStage) Leftovers() error {
	errs := []error{s.Operator.Leftovers()}
	for _, a := range s.asterisks {
		errs = append(errs, a.Idle(s.t))
	}
	return errors.Join(errs...)
}

// note adds a line to the ladder.
func (s *chainStage) note(format string, args ...any) {
	s.users[chain.Users[0]].log("=== " + fmt.Sprintf(format, args...))
}

var ladderNoise = regexp.MustCompile(`^(linphonec> )?(calls|autoanswer|record .*|)$|^(Auto answer|No active call|Call states|Id \||---|\tStream #)|CALL_RTCP`)

// ladder returns what the programs have printed since it was last called.
func (s *chainStage) ladder() string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(s.users)) {
		p := s.users[name].phone
		p.mu.Lock()
		for _, text := range p.output {
			if at, rest, _ := strings.Cut(text, " "); !ladderNoise.MatchString(rest) {
				lines = append(lines, at+" "+name+" "+rest)
			}
		}
		p.output = nil
		p.mu.Unlock()
	}
	slices.SortStableFunc(lines, func(a, b string) int { return strings.Compare(a[:len("04:05.000")], b[:len("04:05.000")]) })
	return strings.Join(lines, "\n") + "\n"
}
