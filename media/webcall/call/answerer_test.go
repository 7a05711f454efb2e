package call

import (
	"slices"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/protocol"
)

const assertsSales = `P-Asserted-Identity: "Sales" <` + alice + ">"

// wantAnswerer checks the page's last OK.
func (w *world) wantAnswerer(want string) {
	w.Helper()
	for _, m := range slices.Backward(w.page) {
		if m.Type == protocol.OK {
			if m.Answerer != want {
				w.Fatalf("the page is told %q, want %q", m.Answerer, want)
			}
			return
		}
	}
	w.Fatal("the page has had no OK")
}

func TestPageListAndWebhookAgreeOnWhoHasAnswered(t *testing.T) {
	for _, tt := range []struct {
		name   string
		params Params
		actor  string
		rings  bool
		names  string // in the 200
		then   func(*world)
		page   string
		cause  string
	}{
		{name: "a phone that has rung, and has only a number", rings: true},
		{name: "a queue that names itself", names: assertsSales, page: "queue", cause: api.MissedAbandoned},
		{name: "its member", names: assertsSales, then: func(w *world) { w.request("UPDATE", "", assertsBob) }},
		{name: "its member, who only presses a key", names: assertsSales, then: func(w *world) { w.call.Key('5', time.Second) }},
		{name: "a phone of the cluster that answers at once", params: Params{Cluster: true}, names: assertsSales},
		{name: "a menu that says so", rings: true, actor: cdr.AttendantActor, page: "queue", cause: api.MissedAbandoned},
		{name: "the mailbox of a ring group", params: Params{Cluster: true, Hunts: true}, rings: true, actor: cdr.MailboxActor, page: "mailbox", cause: api.MissedVoicemail},
		{name: "a mailbox to which the PBX transfers", rings: true, page: "mailbox", cause: api.MissedVoicemail,
			then: func(w *world) { w.request("UPDATE", "", assertsBob, "Contact: <sip:vm@192.0.2.9>"+cdr.MailboxActor) }},
		{name: "a key in a queue that is known to answer first", then: func(w *world) {
			w.answersFirst, w.call.Answerer = true, Queue
			w.call.Key('5', time.Second)
		}},
		{name: "a chat without a line", params: Params{TextOnly: true}, rings: true, page: "queue", cause: api.MissedAbandoned},
		{name: "a chat with one", params: Params{TextOnly: true}, rings: true, then: func(w *world) { w.request("MESSAGE", "hello", plainText) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := startWith(t, tt.params)
			if w.assign(alice); tt.rings {
				w.respond("INVITE", alice, 180, "")
			}
			w.actor = tt.actor
			w.respond("INVITE", alice, 200, "alice", slices.DeleteFunc([]string{tt.names}, func(h string) bool { return h == "" })...)
			if w.send(confirm); tt.then != nil {
				tt.then(w)
			}
			w.wantAnswerer(tt.page)
			next := w.failOver()
			next.call.Resume(protocol.Message{SDP: "page", Audio: !tt.params.TextOnly})
			next.wantAnswerer(tt.page)
			next.send(hangUp)
			if next.wantCause(tt.cause); next.call.Served.IsZero() != (tt.cause != "" && tt.then == nil) {
				t.Errorf("the time for the webhook's answer is %v", next.call.Served)
			}
		})
	}
}

// prompted returns a world in which alice's phone or her mailbox has answered, while bob's rang too.
func prompted(t *testing.T) *world {
	w := startWith(t, Params{Confirm: true})
	w.assign(alice, bob)
	w.respond("INVITE", bob, 180, "")
	w.respond("INVITE", alice, 200, "alice")
	w.want("INVITE alice", "INVITE bob", "page Wait 180", "CANCEL bob", "ACK alice")
	if w.respond("INVITE", bob, 487, ""); !w.media.prompting || w.media.talking {
		t.Fatalf("the media is %+v, want only the prompt", w.media)
	}
	return w
}

func TestAnAgentAcceptsByTheKey(t *testing.T) {
	w := prompted(t)
	w.call.Key('2', time.Second)
	w.want()
	w.request("INFO", "Signal=1\r\nDuration=100\r\n", "Content-Type: "+dtmfType)
	w.send(confirm)
	w.want("200", "page OK")
	if w.wantAnswerer(""); w.media.prompting || !w.media.talking {
		t.Errorf("the media is %+v, want the visitor's", w.media)
	}
	w.wait(acceptTimeout)
	w.want()
}

func TestWithoutTheKeyTheOtherAgentsRingAgain(t *testing.T) {
	for name, end := range map[string]func(*world){
		"a mailbox records":  func(w *world) { w.wait(acceptTimeout); w.want("BYE alice") },
		"the agent hangs up": func(w *world) { w.request("BYE", ""); w.want("200") },
	} {
		t.Run(name, func(t *testing.T) {
			w := prompted(t)
			if end(w); w.media.prompting || !slices.Equal(w.call.Snapshot().Caller.Tried, []string{alice}) {
				t.Fatalf("the media is %+v, and the caller %+v", w.media, w.call.Snapshot().Caller)
			}
			w.refuseByDispatcher(480)
			w.wantCause(api.MissedUnanswered)
		})
	}
}

func TestAQueueOfThePBXMayTakeLongForTheKey(t *testing.T) {
	w := startWith(t, Params{Confirm: true})
	w.call.Assign(agents.Assignment{Agents: []string{alice}, Shared: true})
	w.flush()
	w.respond("INVITE", alice, 200, "alice")
	w.wait(10*time.Minute - 1)
	w.want("INVITE alice", "page Wait 180", "ACK alice")
	w.wait(1)
	w.want("page Reject 480", "BYE alice")
}

func TestASuccessorHangsUpOnThePrompt(t *testing.T) {
	prompted(t).failOver().want("BYE alice", "CANCEL bob") // the latter again, since it has had no response
}

func TestTheLastReleasesRecordOfAVoicemailStaysOne(t *testing.T) {
	w := established(t)
	r := w.call.record
	r.Answerer, r.Served, r.ByVoicemail = "", time.Time{}, true
	w.record, _ = encoding.Marshal(r)
	next := w.failOver()
	next.call.Terminate()
	next.wantCause(api.MissedVoicemail)
}

func TestAPersonToWhomTheVoicemailTransfersIsOne(t *testing.T) {
	w := startWith(t, Params{Voicemail: alice})
	w.refuseByDispatcher(480)
	w.flush()
	w.respond("INVITE", alice, 200, "alice")
	w.send(confirm)
	w.request("REFER", "", "Refer-To: <"+bob+">")
	w.respond("INVITE", bob, 200, "bob")
	w.send(confirm)
	w.wantAnswerer("")
	w.send(hangUp)
	w.wantCause("")
}
