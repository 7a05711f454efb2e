//go:build integration || soak

package phones

import (
	"fmt"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"

	"bellwether/appliance/test/e2e/linphone"
	"bellwether/appliance/test/e2e/netns"
)

// linphoneConfig names the authority that the phone trusts. No audio arrives, so
// the phone must not hang up for the lack of it.
const linphoneConfig = `[sip]
root_ca=%s
[rtp]
nortp_timeout=3600
`

// linphoneReports are the lines in which linphonec reports the state of a call.
var linphoneReports = map[state]*regexp.Regexp{
	incoming:    regexp.MustCompile(`Receiving new incoming call from (?P<peer>.*), assigned id (?P<id>\d+)`),
	ringing:     regexp.MustCompile(`Call (?P<id>\d+) to (?P<peer>.*) ringing`),
	established: regexp.MustCompile(`Media streams established with (?P<peer>.*) for call (?P<id>\d+)`),
	holding:     regexp.MustCompile(`Call (?P<id>\d+) with (?P<peer>.*) is now paused`),
	held:        regexp.MustCompile(`Call (?P<id>\d+) has been paused by (?P<peer>.*)`),
	ended:       regexp.MustCompile(`Call (?P<id>\d+) with (?P<peer>.*) (ended|error)`),
}

var (
	linphoneRegistered = regexp.MustCompile(`to \[LinphoneRegistrationOk\]`)
	// Of the debug log, a failed test prints only the SIP messages and belle-sip's errors.
	linphoneDebug = regexp.MustCompile(`:\d{3} [a-z-]+-(message|warning|error)-`)
	linphoneSIP   = regexp.MustCompile(`message sent to|new bytes from|belle-sip-error`)
)

// linphoneDriver follows the calls of a linphonec.
type linphoneDriver struct {
	*linphone.Phone
	phone    *phone
	observer atomic.Pointer[func(line string)]

	mu      sync.Mutex
	callIDs map[string]string // by peer
}

// startLinphone starts linphonec with hosts as its /etc/hosts, and ca as its trusted authority.
func startLinphone(t *testing.T, ns netns.Namespace, a account, hosts, ca string) *phone {
	t.Helper()
	return startLinphoneWith(t, ns, a, hosts, fmt.Sprintf(linphoneConfig, ca))
}

func startLinphoneWith(t *testing.T, ns netns.Namespace, a account, hosts, config string) *phone {
	t.Helper()
	p := newPhone("linphonec", a)
	l := &linphoneDriver{phone: p, callIDs: map[string]string{}}
	p.driver = l
	home := t.TempDir()
	withHosts := []string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, writeFile(t, home, "hosts", hosts)}
	o := p.options(t, append(ns.Prefix(), withHosts...), l.parse)
	o.Dir = home
	l.Phone = linphone.Start(t, o, config, "-d", "1")
	l.Send(t, fmt.Sprintf("register sip:%s@%s sip:%[2]s;transport=%s %s", a.user, a.server, a.transport, a.password))
	return p
}

func (l *linphoneDriver) parse(line string) {
	if observe := l.observer.Load(); observe != nil {
		(*observe)(line)
	}
	if !linphoneDebug.MatchString(line) || linphoneSIP.MatchString(line) {
		l.phone.log(line)
	}
	if linphoneRegistered.MatchString(line) {
		l.phone.report(registered, "")
	}
	for s, re := range linphoneReports {
		if m := re.FindStringSubmatch(line); m != nil {
			peer := userOf(m[re.SubexpIndex("peer")])
			l.mu.Lock()
			l.callIDs[peer] = m[re.SubexpIndex("id")]
			l.mu.Unlock()
			l.phone.report(s, peer)
		}
	}
}

func (l *linphoneDriver) callID(peer string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.callIDs[peer]
}

func (l *linphoneDriver) dial(t *testing.T, peer string)   { l.Send(t, "call", peer) }
func (l *linphoneDriver) answer(t *testing.T, peer string) { l.Send(t, "answer", l.callID(peer)) }
func (l *linphoneDriver) hold(t *testing.T, _ string)      { l.Send(t, "pause") }
func (l *linphoneDriver) resume(t *testing.T, peer string) { l.Send(t, "resume", l.callID(peer)) }
func (l *linphoneDriver) hangUp(t *testing.T, peer string) { l.Send(t, "terminate", l.callID(peer)) }

func (l *linphoneDriver) transfer(t *testing.T, peer, target string) {
	l.Send(t, "transfer", l.callID(peer), target)
}

// join transfers the call with peer to the far end of the call with target (RFC 5589 §7).
func (l *linphoneDriver) join(t *testing.T, peer, target string) {
	l.Send(t, "transfer", l.callID(peer), "--to-call", l.callID(target))
}
