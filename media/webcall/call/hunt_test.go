package call

import (
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/protocol"
)

func TestHowLongAnAgentIsCalled(t *testing.T) {
	const ring, maxWait = 20 * time.Second, 10 * time.Minute
	for _, tt := range []struct {
		name      string
		statuses  []int
		last      bool
		voicemail string
		want      time.Duration
	}{
		{"a queue says 182", []int{182, 180}, false, mailbox, maxWait},
		{"the last agent plays music", []int{183}, true, mailbox, maxWait},
		{"the last agent plays music and rings", []int{183, 180}, true, "", maxWait},
		{"an agent plays music while others are left", []int{183}, false, "", ring},
		{"a lone phone rings", []int{180}, true, "", ring},
		{"a lone phone with a voicemail rings with a tone", []int{180, 183}, true, mailbox, ring},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := startWith(t, Params{Voicemail: tt.voicemail})
			w.call.Assign(agents.Assignment{Agents: []string{alice}, Last: tt.last})
			w.flush()
			for _, status := range tt.statuses {
				w.respond("INVITE", alice, status, map[int]string{183: "music"}[status])
			}
			w.seen = nil
			w.wait(tt.want - 1)
			w.want()
			w.wait(1)
			w.last("CANCEL", alice)
		})
	}
}

func TestABusyAgentIsCalledAgainAndOneWhoDeclinesLater(t *testing.T) {
	w := ringing(t)
	w.respond("INVITE", alice, 486, "")
	for range 6 {
		w.assign(bob)
		w.respond("INVITE", bob, 486, "")
		if c := w.call.Snapshot().Caller; !slices.Equal(c.Busy, []string{bob}) || !slices.Equal(c.Tried, []string{alice, bob}) {
			t.Fatalf("the caller is %+v", c)
		}
		w.call.Assign(agents.Assignment{Position: 1})
		w.wait(5 * time.Second)
	}
	if w.wait(2 * time.Second); len(w.call.Snapshot().Caller.Tried) > 0 {
		t.Errorf("the caller is %+v", w.call.Snapshot().Caller)
	}
}

func TestDigitsAndSpeechInAnEarlyDialog(t *testing.T) {
	w, digit := ringing(t), protocol.Message{Type: protocol.DTMF, Digit: '1'}
	w.send(digit)
	for _, want := range []uint32{2, 3} {
		w.respond("INVITE", alice, 183, "menu")
		w.send(digit)
		w.respond("INFO", alice, 200, "")
		info := w.last("INFO", alice)
		if cseq, _ := info.CSeq(); cseq != want || info.ToTag() != "alice-tag" || !w.media.early {
			t.Errorf("speech: %v; the INFO is\n%s", w.media.early, info.Bytes())
		}
	}
	w.want("page Error 400", "page Media", "page Wait 183", "INFO alice", "INFO alice")
}

func TestTheInviteHasTheExtensionsOfADeskPhone(t *testing.T) {
	got := slices.Collect(ringing(t).last("INVITE", alice).Elements(sipmsg.Supported))
	if strings.Join(got, " ") != "timer 100rel replaces from-change" {
		t.Errorf("it supports %q", got)
	}
}

func TestAClosedTabHangsUpAndAReloadDoesNot(t *testing.T) {
	w := established(t)
	w.call.Left()
	w.wait(5*time.Second - 1)
	w.call.Resume(resume)
	w.call.Left()
	w.wait(5 * time.Second)
	w.want("page OK", "BYE alice")
	w.respond("BYE", alice, 200, "")
	w.wantEnd(cdr.Answered, cdr.Caller, 200)
}

func TestALastAgentWithSeveralCallsIsAQueueThoughItOnlyRings(t *testing.T) {
	w := start(t)
	w.call.Assign(agents.Assignment{Agents: []string{alice}, Last: true, Shared: true})
	w.flush()
	w.respond("INVITE", alice, 180, "")
	w.wait(10*time.Minute - 1)
	w.want("INVITE alice", "page Wait 180")
}

func TestAnAnsweredCallThatReachesNobodyIsMissed(t *testing.T) {
	want := func(w *world, cause, text string) {
		t.Helper()
		w.send(hangUp)
		if got := w.call.Missed(w.ended[0]); got != cause || w.call.UnansweredText() != text {
			t.Errorf("got %q with %q, want %q with %q", got, w.call.UnansweredText(), cause, text)
		}
	}
	want(answeredWith(t, Params{}), "", "") // nothing is known of the agent
	served, waiting := answeredWith(t, Params{}), answeredWith(t, Params{}).failOver()
	served.request("UPDATE", "", assertsBob)
	served.answersFirst, waiting.answersFirst = true, served.call.Snapshot().Entry.AnswersFirst
	want(served, "", "")
	want(waiting, api.MissedAbandoned, "")

	ignored, replied := answeredWith(t, Params{TextOnly: true}), answeredWith(t, Params{TextOnly: true})
	ignored.say("hello?")
	want(ignored, api.MissedAbandoned, "hello?")
	replied.request("MESSAGE", "yes", plainText)
	replied.say("thanks")
	want(replied, "", "thanks")
}
