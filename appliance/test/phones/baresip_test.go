//go:build integration || soak

package phones

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/baresip"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
)

// baresipConfig replaces the sound card and the keyboard. Of the modules that
// Debian's default loads, uuid shapes SIP; those for STUN, TURN and ICE are left out.
const baresipConfig = `module_path /usr/lib/baresip/modules
module g711.so
module aubridge.so
module_tmp uuid.so
module_tmp account.so
module_app menu.so
module_app debug_cmd.so
module_app ctrl_tcp.so
audio_source aubridge,microphone
audio_player aubridge,speaker
audio_alert aubridge,bell
ctrl_tcp_listen ` + baresipControl + "\n"

const baresipControl = "127.0.0.1:4444"

var baresipRegistered = regexp.MustCompile(`\} 200 OK .*\[1 binding\]`)

var baresipPresence = regexp.MustCompile(`changed status from .* to .*(Online|Offline)`)

// baresipDriver follows the calls of a baresip.
type baresipDriver struct {
	*baresip.Phone
	phone    *phone
	observer atomic.Pointer[func(baresip.Event)]

	mu      sync.Mutex
	callIDs map[string]string // by peer
	states  map[string]state  // of established calls, by Call-ID
}

func startBaresip(t *testing.T, ns netns.Namespace, a account) *phone {
	t.Helper()
	return startBaresipWith(t, ns, a, baresipConfig, a.baresipLine()).phone
}

func (a account) baresipLine() string {
	return fmt.Sprintf("<sip:%s@%s;transport=%s>;auth_pass=%s", a.user, a.server, a.transport, a.password)
}

// startBaresipWithLamp loads the module mwi, and adds the account later. In baresip 1.0 that
// module sends SUBSCRIBEs in an endless loop if a registration succeeds before the module's
// start timer of 1 ms has fired. Timers that are due run right after a command.
func startBaresipWithLamp(t *testing.T, ns netns.Namespace, a account, config string) *phone {
	t.Helper()
	b := startBaresipWith(t, ns, a, config+"module_app mwi.so\n", "")
	b.phone.await(t, ready, "")
	<-time.After(5 * time.Millisecond)
	b.Send(t, "uanew", a.baresipLine())
	return b.phone
}

func startBaresipWith(t *testing.T, ns netns.Namespace, a account, config, accounts string, contacts ...string) *baresipDriver {
	t.Helper()
	p := newPhone("baresip", a)
	b := &baresipDriver{phone: p, callIDs: map[string]string{}, states: map[string]state{}}
	p.driver = b
	inSummary := false // the SIP trace has the same lines
	o := p.options(t, ns.Prefix(), func(line string) {
		p.log(line)
		switch { // these may come before the control connection is open
		case strings.Contains(line, "baresip is ready"):
			p.report(ready, "")
		case baresipRegistered.MatchString(line):
			p.report(registered, "")
		case baresipPresence.MatchString(line):
			p.report(state(baresipPresence.FindStringSubmatch(line)[1]), userOf(line))
		case strings.HasPrefix(line, "----- MWI for "):
			inSummary = true
		case inSummary && strings.HasPrefix(line, "Voice-Message:"):
			inSummary = false
			p.report(notified, voiceMessages.FindString(line))
		}
	})
	o.Dir = t.TempDir()
	b.Phone = baresip.Start(t, o, process.Files{"config": config, "accounts": accounts + "\n", "contacts": strings.Join(contacts, "\n") + "\n"}, "-s")
	ns.Do(t, func() { b.Connect(t, timeout, baresipControl, b.onEvent) })
	return b
}

func (b *baresipDriver) onEvent(e baresip.Event) {
	b.phone.log(e.Raw)
	if observe := b.observer.Load(); observe != nil {
		(*observe)(e)
	}
	if e.ID != "" {
		b.handle(e.Type, e.Param, e.ID, userOf(e.PeerURI))
	}
	if strings.Contains(e.Data, "Contacts") && strings.Contains(e.Data, "Online") {
		b.phone.report("Online", "")
	}
}

func (b *baresipDriver) handle(kind, param, callID, peer string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.callIDs[peer] = callID
	switch kind {
	case "CALL_INCOMING":
		b.phone.report(incoming, peer)
	case "CALL_RINGING":
		b.phone.report(ringing, peer)
	case "CALL_ESTABLISHED":
		b.states[callID] = established
		b.phone.report(established, peer)
	case "CALL_REMOTE_SDP": // of a re-INVITE, and these alternate between hold and resume
		switch was := b.states[callID]; {
		case was == "":
			return
		case was != established:
			b.states[callID] = established
		case param == "offer":
			b.states[callID] = held
		default:
			b.states[callID] = holding
		}
		b.phone.report(b.states[callID], peer)
	case "CALL_CLOSED":
		b.phone.report(ended, peer)
	}
}

// sendFor makes the call with peer the current one, and sends a command.
func (b *baresipDriver) sendFor(t *testing.T, peer, command, params string) {
	t.Helper()
	b.mu.Lock()
	id := b.callIDs[peer]
	b.mu.Unlock()
	b.Send(t, "callfind", id)
	b.Send(t, command, params)
}

func (b *baresipDriver) dial(t *testing.T, peer string)   { b.Send(t, "dial", peer) }
func (b *baresipDriver) answer(t *testing.T, peer string) { b.sendFor(t, peer, "accept", "") }
func (b *baresipDriver) hold(t *testing.T, peer string)   { b.sendFor(t, peer, "hold", "") }
func (b *baresipDriver) resume(t *testing.T, peer string) { b.sendFor(t, peer, "resume", "") }
func (b *baresipDriver) hangUp(t *testing.T, peer string) { b.sendFor(t, peer, "hangup", "") }

func (b *baresipDriver) transfer(t *testing.T, peer, target string) {
	b.sendFor(t, peer, "transfer", target)
}
