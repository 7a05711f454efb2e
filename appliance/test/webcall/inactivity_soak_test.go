//go:build soak

package webcall

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestOnlyDeadCallsAreEnded(t *testing.T) {
	d := direct{browser: startBrowser(t), host: loopback.Network()}
	d.proxy = startProxy(t, d.host(1))
	call := func(name string, host int) (*tab, *phone) {
		agent := startPhone(t, name, d.host(host), 1000, "", "")
		visitor := d.visit(t, name, agent.uri)
		visitor.press(t, "call")
		agent.answer(t)
		visitor.state(t, "connected")
		return visitor, agent
	}
	waiting, alice := call("alice", 11)
	alice.Send(t, "hold", "")
	waiting.shows(t, "On hold")
	alice.Send(t, "ausrc", "aubridge,silent") // she sends no RTP

	second, bob := call("bob", 12)
	second.press(t, "mute")
	third, carol := call("carol", 13)
	carol.Send(t, "hold", "")
	third.shows(t, "On hold")
	dave := startLinphone(t, "dave", d.host(14), 1000)
	other := direct{browser: d.browser, proxy: startProxy(t, d.host(2))} // a visitor may have three calls at one
	chat := other.visit(t, "dave", dave.uri, "data-chat=true")
	chat.press(t, "start-chat")
	chat.say(t, "Hello")
	dave.answer(t)
	bob.Kill()
	carol.Kill()
	killed := time.Now()
	startPhone(t, "bob", d.host(12), 1000, "", "")
	d.status(t, "only bob's audio is missing", func(s api.WebCallStatus) bool {
		return len(s.Calls) == 3 && s.Proxies[0].NoSound == 1 && s.Calls[1].NoSoundFrom == "callee" && s.Calls[1].MOS == 0
	})
	second.state(t, "error")
	e2e.Progress("the call of a restarted phone ended after %v", time.Since(killed).Round(time.Second))
	third.state(t, "error")
	took := time.Since(killed)
	if e2e.Progress("the held call of a dead phone ended after %v", took.Round(time.Second)); soak.Exceeds(took, time.Minute) {
		t.Error("that is more than a minute")
	}

	for name, p := range map[string]proxy{"alice's held call": d.proxy, "dave's chat": other.proxy} {
		var status api.WebCallStatus
		if must(t, json.Unmarshal([]byte(p.run(t, "webcall status --json")), &status)); len(status.Calls) != 1 || status.Calls[0].NoSoundFrom != "" {
			t.Fatalf("the calls are %+v, want %s without a fault", status.Calls, name)
		}
		if trace := p.run(t, "call trace "+status.Calls[0].CallID); !strings.Contains(trace, "INFO") {
			t.Errorf("%s was not probed:\n%s", name, trace)
		}
	}
	eventually.NoError(t, soak.HangTimeout, func() error {
		if out := d.run(t, "cdr list --json"); strings.Count(out, "no audio from the agent") != 2 || strings.Contains(out, `"mos"`) {
			return fmt.Errorf("the records are %s, want two without audio or MOS", out)
		}
		return nil
	})
}
