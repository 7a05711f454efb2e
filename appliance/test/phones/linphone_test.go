//go:build integration || soak

package phones

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"sync"
	"testing"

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

// linphone drives linphonec by its console.
type linphone struct {
	phone   *phone
	console io.Writer

	mu      sync.Mutex
	callIDs map[string]string // by peer
}

// startLinphone starts linphonec with hosts as its /etc/hosts, and ca as its trusted authority.
func startLinphone(t *testing.T, ns netns.Namespace, a account, hosts, ca string) *phone {
	t.Helper()
	p := newPhone("linphonec", a)
	l := &linphone{phone: p, callIDs: map[string]string{}}
	p.driver = l
	home := t.TempDir()
	must(t, os.MkdirAll(home+"/.local/share/linphone", 0o700))
	config := writeFile(t, home, "linphonerc", fmt.Sprintf(linphoneConfig, ca))
	cmd := ns.Command("unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec stdbuf -oL linphonec -d 1 -c "$1"`, writeFile(t, home, "hosts", hosts), config)
	cmd.Env = []string{"HOME=" + home, "PATH=" + os.Getenv("PATH")}
	var err error
	l.console, err = cmd.StdinPipe()
	must(t, err)
	p.start(t, cmd, l.parse)
	l.send(t, "soundcard use files")
	l.send(t, "register sip:%s@%s sip:%[2]s;transport=%s %s", a.user, a.server, a.transport, a.password)
	return p
}

func (l *linphone) parse(line string) {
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

func (l *linphone) send(t *testing.T, format string, args ...any) {
	t.Helper()
	_, err := fmt.Fprintf(l.console, format+"\n", args...)
	must(t, err)
}

func (l *linphone) callID(peer string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.callIDs[peer]
}

func (l *linphone) dial(t *testing.T, peer string)   { l.send(t, "call %s", peer) }
func (l *linphone) answer(t *testing.T, peer string) { l.send(t, "answer %s", l.callID(peer)) }
func (l *linphone) hold(t *testing.T, _ string)      { l.send(t, "pause") }
func (l *linphone) resume(t *testing.T, peer string) { l.send(t, "resume %s", l.callID(peer)) }
func (l *linphone) hangUp(t *testing.T, peer string) { l.send(t, "terminate %s", l.callID(peer)) }

func (l *linphone) transfer(t *testing.T, peer, target string) {
	l.send(t, "transfer %s %s", l.callID(peer), target)
}

// join transfers the call with peer to the far end of the call with target (RFC 5589 §7).
func (l *linphone) join(t *testing.T, peer, target string) {
	l.send(t, "transfer %s --to-call %s", l.callID(peer), l.callID(target))
}
