package webcall

import (
	"slices"
	"sync"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/webcall/agents"
	"bellwether/media/webcall/bridge"
	"bellwether/media/webcall/call"
	"bellwether/media/webcall/check"
	"bellwether/media/webcall/protocol"
)

const (
	testHz     = 550 // no tone of a telephone network
	testFrame  = 20 * time.Millisecond
	minEchoSNR = 10 // dB
	// minEchoBlocks is longer than a note of music on hold.
	minEchoBlocks = 8
)

// testCall is a check.Call: a session whose page is the proxy itself. As the call's call.Env it
// stores nothing, so there is no call record, missed call or webhook event.
type testCall struct {
	*session
	audio *bridge.Bridge

	seenMu sync.Mutex
	seen   check.Progress
	pcm    []int16 // less than a tone.Block
	echoed int     // blocks in a row
}

func (p testPhone) Dial(uri string, audio bool) check.Call {
	t := &testCall{session: p.group.newSession(cdr.NewID(), p.sockets)}
	cfg := t.bridgeConfig()
	cfg.OnFrame, cfg.OnDTMF = t.hear, func(byte, time.Duration) { t.Page(protocol.Message{Type: protocol.DTMF}) }
	t.audio = bridge.New(cfg)
	t.own(t.audio, "")
	params := call.Params{ID: t.id, Agent: uri, From: "Web call check", Ring: time.Minute, MaxWait: time.Minute}
	params.SetHeaders(p.group.node.cfg().Headers)
	if !t.do(func() {
		t.call = call.Start(t, t.audio, p.sockets.ua.Account(), params, protocol.Message{Audio: audio})
		t.call.Assign(agents.Assignment{Agents: []string{uri}})
	}) {
		t.release()
		t.group.forget(t.session)
	}
	return t
}

func (t *testCall) note(change func(*check.Progress)) {
	t.seenMu.Lock()
	defer t.seenMu.Unlock()
	if !t.seen.Ended {
		change(&t.seen)
	}
}

func (t *testCall) Progress() check.Progress {
	q := t.audio.Quality()
	t.seenMu.Lock()
	defer t.seenMu.Unlock()
	t.seen.Codec, t.seen.LossPercent = q.Codec, audioOf(q).LossPercent
	if q.DroppedFrom.IsValid() {
		t.seen.Dropped = q.DroppedFrom.String()
	}
	return t.seen
}

func (t *testCall) HangUp() {
	t.post(func() { t.call.Terminate() })
	for end := time.Now().Add(2 * time.Second); t.group.node.session(t.id) != nil && time.Now().Before(end); {
		time.Sleep(testFrame)
	}
}

// play sends the tone until the call ends.
func (t *testCall) play() {
	generator, pcm := tone.NewGenerator(testHz, 6000), make([]int16, tone.Rate*testFrame/time.Second)
	tick := time.NewTicker(testFrame)
	defer tick.Stop()
	for ts := uint32(0); t.bridge() != nil; ts += uint32(len(pcm)) {
		generator.Fill(pcm)
		_ = t.audio.WriteFrame(0, ts, g711.PCMU.Encode(nil, pcm)) // then nobody hears it
		<-tick.C
	}
}

func (t *testCall) hear(_ uint32, pcmu []byte) {
	t.note(func(p *check.Progress) {
		if !p.Answered {
			return
		}
		p.Packets++
		if t.pcm = g711.PCMU.Decode(t.pcm, pcmu); len(t.pcm) < tone.Block {
			return
		}
		d, sound := tone.Detect(t.pcm, []float64{testHz})
		if t.echoed++; !sound || d.SNR < minEchoSNR {
			t.echoed = 0
		}
		p.Sound, p.Echo, t.pcm = p.Sound || sound, p.Echo || t.echoed >= minEchoBlocks, t.pcm[:0]
	})
}

// Page is call.Env.Page.
func (t *testCall) Page(m protocol.Message) {
	t.note(func(p *check.Progress) {
		switch {
		case m.Type == protocol.OK && !p.Answered:
			p.Answered, p.Refusal = true, check.Response{}
			t.post(func() { t.call.Receive(protocol.Message{Type: protocol.ACK}) })
			go t.play()
		case m.Type == protocol.DTMF:
			p.Key = true
		}
	})
}

// Send is call.Env.Send.
func (t *testCall) Send(m *sipmsg.Message, respond func(dialog.Response)) {
	if m.Method() != "INVITE" || m.ToTag() != "" {
		t.session.Send(m, respond)
		return
	}
	t.note(func(p *check.Progress) { p.Refusal = check.Response{} }) // such as a challenge
	t.session.Send(m, func(r dialog.Response) {
		t.note(func(p *check.Progress) {
			p.Trying, p.Rang, p.Early = true, p.Rang || r.Status() == 180, p.Early || r.Status() == 182 || r.Status() == 183
			p.Named = p.Named || namesParty(r)
			if r.Status() >= 300 {
				p.Refusal = responseOf(r)
			}
		})
		respond(r)
	})
}

func namesParty(r dialog.Response) bool {
	_, asserted := r.Value(sipmsg.PAssertedIdentity)
	return asserted || len(slices.Collect(r.Named("Remote-Party-ID"))) > 0
}

// Save is call.Env.Save.
func (t *testCall) Save(_ []byte, saved func()) {
	if saved != nil {
		t.post(saved)
	}
}

// Failed is call.Env.Failed.
func (t *testCall) Failed(_ string, status int, reason string) {
	t.note(func(p *check.Progress) {
		switch p.Ended = true; {
		case p.Refusal != check.Response{}:
		case status == 488:
			p.Refusal = check.Response{Status: status, Reason: reason}
		default:
			p.Fault = reason
		}
	})
}

// Ended is call.Env.Ended.
func (t *testCall) Ended(r cdr.Record) { t.Failed("", r.Status, r.Reason) }
