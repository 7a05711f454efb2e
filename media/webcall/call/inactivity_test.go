package call

import (
	"strings"
	"testing"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/media/webcall/bridge"
)

// activity is the packets of a media. The agent's RTP flows until it is stopped.
type activity struct {
	stopped   bool
	quality   bridge.Quality
	keyFrames int
}

func (a *activity) Establish(bool)   {}
func (a *activity) PageLost()        {}
func (a *activity) RequestKeyFrame() { a.keyFrames++ }

func (a *activity) Quality() bridge.Quality {
	if !a.stopped {
		a.quality.SIP.Received++
	}
	return a.quality
}

func (w *world) NoAudio(bridge.Quality) { w.seen = append(w.seen, "no audio") }

// probed stops the agent's RTP, as in a hold, a chat or a crash, and waits for the probe.
func probed(w *world) *world {
	w.Helper()
	w.media.stopped = true
	w.wait(probeAfter)
	w.want("INFO alice")
	return w
}

func (w *world) wantDialogLost() {
	w.Helper()
	w.want("page EndCall 504", "BYE alice")
	w.respond("BYE", alice, 481, "")
	w.wantEnd(cdr.Answered, cdr.Network, 200)
}

func TestACallWithoutRTPEndsOnlyIfItsDialogIsGone(t *testing.T) {
	for name, then := range map[string]func(*world){
		"the PBX has restarted": func(w *world) {
			w.respond("INFO", alice, 481, "")
			w.wantDialogLost()
		},
		"a PBX that takes no INFO has restarted": func(w *world) {
			w.respond("INFO", alice, 501, "")
			w.want("OPTIONS alice")
			w.respond("OPTIONS", alice, 481, "")
			w.wantDialogLost()
		},
		"nobody responds": func(w *world) {
			w.wait(time.Minute - probeAfter - activityInterval)
			w.wantDialogLost()
		},
		"no connection can be made": func(w *world) {
			for range 6 {
				w.respond("INFO", alice, 503, "")
				w.wait(activityInterval)
				w.want("INFO alice")
			}
			w.wait(activityInterval)
			w.wantDialogLost()
		},
		"the phone answers for long, and then dies": func(w *world) {
			for i := range 100 {
				w.respond("INFO", alice, []int{200, 415, 488, 500}[i%4], "")
				probed(w)
			}
			w.wait(time.Minute - probeAfter)
			w.wantDialogLost()
		},
		"RTP returns while the SIP server is down": func(w *world) {
			w.media.stopped = false
			w.respond("INFO", alice, 408, "")
			w.wait(time.Hour)
			w.want()
		},
		"the standby probes, too": func(w *world) {
			next := w.failOver()
			next.respond("INVITE", alice, 200, "alice")
			next.call.Resume(resume)
			next.seen = nil
			probed(next).respond("INFO", alice, 481, "")
			next.wantDialogLost()
		},
		"a transfer goes on without the transferor": func(w *world) {
			w.request("REFER", "", "Refer-To: <"+bob+">")
			w.seen = nil
			w.respond("INFO", alice, 481, "")
			w.want("page Wait 180", "BYE alice")
			w.respond("INVITE", bob, 200, "bob")
			w.want("NOTIFY alice", "page OK")
		},
	} {
		t.Run(name, func(t *testing.T) { then(probed(established(t))) })
	}
}

func TestAVisitorLeavesTheQueueOfAPBXThatHasRestarted(t *testing.T) {
	w := start(t)
	w.assign(alice)
	w.respond("INVITE", alice, 182, "music")
	w.wait(time.Minute)
	w.want("INVITE alice", "page Media", "page Wait 183")
	probed(w).respond("INFO", alice, 200, "")
	probed(w).respond("INFO", alice, 481, "")
	w.assign(bob)
	w.want("CANCEL alice", "page Wait 180", "INVITE bob")
}

func TestMissingAudioIsReportedOnce(t *testing.T) {
	w := established(t)
	w.media.quality.Page.Silent = true
	w.wait(time.Hour)
	w.want("no audio")
}

func TestKeyFramesAreRequestedByINFO(t *testing.T) {
	w := established(t)
	w.request("INFO", "<media_control><vc_primitive><to_encoder><picture_fast_update>\n</picture_fast_update></to_encoder></vc_primitive></media_control>",
		"Content-Type: application/media_control+xml")
	if w.want("200"); w.media.keyFrames != 1 {
		t.Errorf("the page was asked for %d key frames, want 1", w.media.keyFrames)
	}
	for _, status := range []int{200, 415} {
		w.call.RequestKeyFrame()
		w.call.RequestKeyFrame()
		w.want("INFO alice")
		w.respond("INFO", alice, status, "")
	}
	w.call.RequestKeyFrame()
	if w.want(); !strings.Contains(string(w.last("INFO", alice).Body()), "<picture_fast_update/>") {
		t.Error("the INFO asks for no key frame")
	}
}
