//go:build integration || soak

package webcall

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// office is a cluster in front of Kamailio, with two agents.
type office struct {
	cluster
	browser    *browser
	alice, bob *phone
}

func startOffice(t *testing.T) office {
	t.Helper()
	host := loopback.Network()
	pbx := host(10).String()
	startKamailio(t, host(10))
	o := office{browser: startBrowser(t)}
	o.cluster = startCluster(t, host, fmt.Sprintf("server: %s, user: web, password: %s, register: true, origins: [%q], visitor_rate: 0",
		pbx, e2e.Password, o.browser.site.URL), false)
	o.alice = startPhone(t, "alice", host(11), 1000, pbx, "pubint=600")
	o.bob = startPhone(t, "bob", host(12), 1500, pbx, "pubint=600")
	o.registered(t)
	o.addGroup(t, "sales", "--strategy linear --wrap-up 0s --agent "+o.alice.uri+" --agent "+o.bob.uri)
	return o
}

// call has a new visitor call the group sales, and alice answer.
func (o office) call(t *testing.T, attributes ...string) *tab {
	t.Helper()
	visitor := o.browser.open(t, o.url, append(attributes, "data-group=sales")...)
	visitor.press(t, "call")
	visitor.state(t, "ringing")
	o.alice.answer(t)
	visitor.state(t, "connected")
	talk(t, visitor, o.alice)
	return visitor
}

func (o office) hangUp(t *testing.T, visitor *tab, agent *phone) {
	t.Helper()
	visitor.press(t, "hangup")
	agent.event(t, "CALL_CLOSED")
	o.idle(t)
}

// TestChromiumCallsBaresipThroughKamailio takes one office through its steps in order.
func TestChromiumCallsBaresipThroughKamailio(t *testing.T) {
	t.Parallel()
	o := startOffice(t)
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"sound, chat, digits and hold", o.conversation},
		{"video", o.video},
		{"a transfer", o.transfer},
		{"agents are hunted in order", o.hunting},
		{"agents are chosen by presence", o.presence},
		{"a queue survives a failover", o.queue},
		{"a call survives a reload, a drain, a kill and a freeze", o.survival},
		{"an open page calls though the node of its script is gone", o.otherBalancer},
	} {
		if !t.Run(step.name, step.run) {
			t.FailNow()
		}
	}
}

func (o office) conversation(t *testing.T) {
	visitor := o.call(t, "data-name=Zoë \"<b>\"\r\nX-Injected: 1")
	visitor.press(t, "chat")
	visitor.say(t, "Is it <b>in stock</b> & 有货吗?")
	o.alice.Expect(t, `Is it <b>in stock</b> & 有货吗\?`)
	o.alice.Send(t, "message", "Yes, <i>two</i> of them")
	visitor.shows(t, "Yes, <i>two</i> of them")
	visitor.press(t, "keypad")
	visitor.click(t, `[data-digit="7"]`)
	o.alice.Expect(t, `"type":"CALL_DTMF_START".*"param":"7"`)

	o.alice.Send(t, "hold", "")
	visitor.shows(t, "On hold")
	// After a hold baresip records no more, so its bit rates stand for what it hears.
	o.alice.Expect(t, `audio=\d+/0 `)
	o.alice.Send(t, "resume", "")
	visitor.until(t, "the hold has ended", `!part("[data-role=status]").textContent.includes("On hold")`)
	visitor.hears(t, o.alice.hz)
	o.alice.Expect(t, `audio=\d+/\d{5} `)
	call := o.status(t, "the call has a MOS", func(s api.WebCallStatus) bool { return len(s.Calls) == 1 && s.Calls[0].MOS >= 1 }).Calls[0]
	if out := o.run(t, "call trace "+call.CallID); !regexp.MustCompile(`(?s)WebCall.*INVITE.*Wait 180.*ACK`).MatchString(out) {
		t.Errorf("the trace lacks messages of the page or of SIP:\n%s", out)
	}

	o.alice.Send(t, "hangup", "")
	o.alice.event(t, "CALL_CLOSED")
	visitor.state(t, "ended")
	o.idle(t)
	eventually.Holds(t, soak.HangTimeout, "the call has a record", func() error {
		page, err := o.admin.CallRecords(t.Context(), api.CallRecordQuery{CallID: call.CallID})
		if r := page.Records; err == nil && (len(r) != 1 || r[0].EndedBy != "callee" || r[0].Callee != o.alice.uri || r[0].Codec != "PCMU" || r[0].MOS < 1) {
			err = fmt.Errorf("the records are %+v", r)
		}
		return err
	})
}

func (o office) video(t *testing.T) {
	visitor := o.browser.open(t, o.url, "data-group=sales", "data-video=true")
	visitor.press(t, "video-call")
	o.alice.answer(t)
	visitor.until(t, "the agent's frames are shown", `part("[data-role=remote-video]")?.getVideoPlaybackQuality().totalVideoFrames > 5`)
	o.alice.Expect(t, `video: receiving with resolution \d+ x \d+`)
	o.hangUp(t, visitor, o.alice)
}

func (o office) transfer(t *testing.T) {
	visitor := o.call(t)
	o.alice.Send(t, "transfer", o.bob.uri)
	o.bob.answer(t)
	o.alice.event(t, "CALL_CLOSED")
	talk(t, visitor, o.bob)
	visitor.shows(t, "bob")
	o.hangUp(t, visitor, o.bob)
}

func (o office) hunting(t *testing.T) {
	nobody := strings.Replace(o.alice.uri, "alice", "nobody", 1)
	o.addGroup(t, "hunt", "--strategy linear --wrap-up 0s --agent "+nobody+" --agent "+o.bob.uri+" --agent "+o.alice.uri)
	visitor := o.browser.open(t, o.url, "data-group=hunt")
	visitor.press(t, "call")
	o.bob.event(t, "CALL_INCOMING")
	visitor.state(t, "ringing")
	o.bob.Send(t, "hangup", "")
	o.alice.event(t, "CALL_INCOMING")
	o.hangUp(t, visitor, o.alice)
}

func (o office) presence(t *testing.T) {
	has := func(alice, bob string) {
		t.Helper()
		o.status(t, "alice is "+alice+" and bob is "+bob, func(s api.WebCallStatus) bool {
			is := func(p *phone, presence string) bool {
				return slices.ContainsFunc(s.Agents, func(a api.Agent) bool { return a.URI == p.uri && a.Presence == presence })
			}
			return is(o.alice, alice) && is(o.bob, bob)
		})
	}
	o.addGroup(t, "online", "--presence --strategy linear --agent "+o.alice.uri+" --agent "+o.bob.uri)
	o.alice.Send(t, "presence_offline", "")
	o.bob.Send(t, "presence_online", "")
	has("closed", "open")
	calls := o.alice.Count("CALL_INCOMING")
	visitor := o.browser.open(t, o.url, "data-group=online")
	visitor.press(t, "call")
	o.bob.answer(t)
	o.hangUp(t, visitor, o.bob)

	o.bob.Send(t, "presence_offline", "")
	has("closed", "closed")
	visitor = o.browser.open(t, o.url, "data-group=online")
	visitor.press(t, "call")
	visitor.sees(t, "[data-action=leave]")
	if got := o.alice.Count("CALL_INCOMING"); got != calls {
		t.Errorf("alice was called %d times while she was offline", got-calls)
	}
	o.run(t, "webcall group remove online")
}

// queue has two callers for one agent. The second one keeps its place when the proxy
// of either fails over, and rings only after the first call.
func (o office) queue(t *testing.T) {
	o.addGroup(t, "one", "--agent "+o.bob.uri)
	first := o.browser.open(t, o.url, "data-group=one")
	first.press(t, "call")
	o.bob.answer(t)
	calls := o.bob.Count("CALL_INCOMING")
	second := o.browser.open(t, o.url, "data-group=one")
	second.press(t, "call")
	second.state(t, "queued")
	queued := func(s api.WebCallStatus) bool {
		return len(s.Calls) == 2 && s.Calls[1].Position == 1 && !s.Calls[1].Detached
	}
	for caller := range 2 {
		o.server(t)
		before := o.status(t, "the second caller is first in the queue", queued).Calls[caller].Worker
		o.run(t, "worker failover "+before+" --yes")
		o.status(t, "the caller is at the standby", func(s api.WebCallStatus) bool {
			return queued(s) && s.Calls[caller].Worker != before && !s.Calls[0].Detached
		})
	}
	talk(t, first, o.bob)
	if got := o.bob.Count("CALL_INCOMING"); got != calls {
		t.Fatalf("bob was given %d more callers during his call", got-calls)
	}
	o.bob.Send(t, "hangup", "")
	o.bob.answer(t)
	talk(t, second, o.bob)
	o.hangUp(t, second, o.bob)
}

func (o office) survival(t *testing.T) {
	visitor := o.call(t)
	closed := o.alice.Count("CALL_CLOSED")
	must(t, chromedp.Do(visitor.ctx, chromedp.Reload()))
	visitor.state(t, "connected")
	talk(t, visitor, o.alice)

	for _, fault := range []struct {
		name  string
		cause func(*testing.T)
	}{
		{"drain", func(t *testing.T) {
			worker, _ := o.server(t)
			o.run(t, "worker drain "+worker+" --yes")
			o.moved(t, worker)
			o.run(t, "worker resume "+worker+" --yes")
		}},
		{"kill of the worker process", o.killProcess},
		{"freeze of the node", o.freezeNode},
	} {
		visitor.gap(t)
		fault.cause(t)
		talk(t, visitor, o.alice)
		e2e.Progress("%s: the sound had a gap of %v", fault.name, visitor.gap(t))
	}
	if prompts := evaluate[int](t, visitor, "prompts"); prompts != 1 {
		t.Errorf("the page asked for the microphone %d times, want once", prompts)
	}
	if got := o.alice.Count("CALL_CLOSED"); got != closed {
		t.Fatal("alice's call has ended")
	}
	visitor.press(t, "chat")
	visitor.say(t, "still there?")
	o.alice.Expect(t, `still there\?`)
	o.alice.Send(t, "hangup", "")
	visitor.state(t, "ended")
}

// otherBalancer loads the script from a node's own address, which does not move.
func (o office) otherBalancer(t *testing.T) {
	o.idle(t)
	o.inSync(t)
	// Earlier steps have moved the proxies. One must be on the other node.
	gone := 0
	if o.status(t, "the proxies are listed", func(s api.WebCallStatus) bool { return len(s.Proxies) == 2 }).Proxies[1].Serving == "w1" {
		gone = 1
	}
	node := o.Nodes[gone]
	visitor := o.browser.open(t, fmt.Sprintf("http://%v:8090/", o.Spec.Nodes[gone].Address), "data-group=sales")
	visitor.shows(t, "Available now")
	signal(t, node, syscall.SIGSTOP)
	defer signal(t, node, syscall.SIGCONT)
	frozen := time.Now()
	visitor.press(t, "call")
	o.alice.answer(t)
	e2e.Progress("freeze of the script's node: a new call was answered after %v", time.Since(frozen))
	talk(t, visitor, o.alice)
}
