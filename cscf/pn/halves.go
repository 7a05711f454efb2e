package pn

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/cscf/alg"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/service/release"
	"bellwether/cscf/service/replace"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua/dialog"
	"bellwether/ha"
)

// A PN knows the half of each call that its own phone has, or that comes from its own trunk. The
// halves are in the list of calls and light the busy lamps. sipMu guards them.

const (
	// halvesGroup has the answered halves in the PN's journal, and the records of its lamps.
	halvesGroup    = 4
	halfPrefix     = "call/"
	maxHalves      = 100_000
	maxEmergencies = 100
	// maxDialogsSize bounds what is kept to send requests in a call, in bytes.
	maxDialogsSize = 8 << 10
)

// side is a party of a call.
type side int

const (
	callerSide side = iota
	calleeSide
)

func (s side) other() side { return 1 - s }

// The states of a half.
const (
	trying    = "trying"
	ringing   = "ringing"
	confirmed = "confirmed"
)

// half is a call as the PN of one party knows it. The exported fields are stored.
type half struct {
	ID        string    `cbor:"1,keyasint"` // of its lamp
	Side      side      `cbor:"2,keyasint"`
	User      string    `cbor:"3,keyasint,omitzero"` // "": the party is behind a trunk
	CallID    string    `cbor:"4,keyasint"`          // as it is listed
	From      string    `cbor:"5,keyasint"`
	To        string    `cbor:"6,keyasint"`
	State     string    `cbor:"7,keyasint"`
	Started   time.Time `cbor:"8,keyasint"`
	Heard     time.Time `cbor:"9,keyasint"` // of the answer, or of the last request
	Emergency bool      `cbor:"10,keyasint,omitzero"`
	Trunks    []string  `cbor:"11,keyasint,omitempty"`
	// Dialogs has the dialog as each party has it; zero if that is too large, or has no route set.
	Dialogs [2]dialog.Dialog `cbor:"12,keyasint"`
	// FirstCSeq is that of the INVITE.
	FirstCSeq uint32 `cbor:"13,keyasint"`
	// Missed counts the probes in a row that the phone has not answered, without the one that is Pending.
	Missed  int  `cbor:"14,keyasint,omitzero"`
	Pending bool `cbor:"15,keyasint,omitzero"`
	// Answerer is the user or the outside number that has answered a caller's diverted call.
	Answerer string `cbor:"16,keyasint,omitzero"`
	// Referral is who else may replace the call.
	Referral replace.Referral `cbor:"24,keyasint,omitzero"`

	Leg        private.Leg `cbor:"30,keyasint,omitzero"` // its Parent is the caller's record
	Answered   time.Time   `cbor:"31,keyasint,omitzero"`
	Callee     string      `cbor:"32,keyasint,omitzero"` // of a caller's half, as in its record
	AnsweredBy string      `cbor:"33,keyasint,omitzero"` // likewise

	key    halfKey              // once it is confirmed
	invite *transaction.Request // until then
	remote string               // the caller whom a ringing lamp names
	probed time.Time
	alive  time.Time // when the phone last answered a probe
}

func (h *half) cancelReason() string {
	if h.invite == nil {
		return ""
	}
	return clip(h.invite.CancelReason())
}

type halfKey struct {
	dialog string // see dialogID
	side   side
}

func (k halfKey) stored() string { return halfPrefix + string(rune('0'+k.side)) + k.dialog }

type halves struct {
	pending  map[*sipmsg.Message]*job // by the INVITE as it came
	answered map[halfKey]*half
	byUser   map[string][]*half
	endings  endings
	leaving  bool // no call may begin here

	started, failed uint64       // calls of the callers here
	emergencies     []cdr.Record // the last ones, as at their final responses
}

func (hs *halves) all() iter.Seq[*half] {
	return func(yield func(*half) bool) {
		for _, j := range hs.pending {
			for _, h := range j.halves {
				if h != nil && h.invite != nil && !yield(h) {
					return
				}
			}
		}
		for _, h := range hs.answered {
			if !yield(h) {
				return
			}
		}
	}
}

// loadHalves reads the calls that were in progress when the PN stopped.
func (p *PN) loadHalves() {
	p.halves = halves{pending: map[*sipmsg.Message]*job{}, answered: map[halfKey]*half{}, byUser: map[string][]*half{}}
	p.cfg.Ring.Store.Range(halvesGroup, func(r ha.Record) bool {
		key, ok := strings.CutPrefix(r.Key, halfPrefix)
		if h := new(half); ok && key != "" && decoding.Unmarshal(r.Value, h) == nil && h.Side&^1 == 0 && time.Since(h.Heard) < callTimeout {
			h.key = halfKey{key[1:], h.Side}
			if h.Pending { // or a PN that restarts often would never see a probe time out
				h.result(408)
			}
			p.halves.answered[h.key] = h
			p.addLamp(h)
		}
		return true
	})
}

func (p *PN) storeHalf(h *half) {
	value, _ := cbor.Marshal(h) // its types always encode
	p.cfg.Ring.Store.Share(halvesGroup, h.key.stored(), value, h.Heard.Add(callTimeout), nil)
}

func (p *PN) removeHalf(h *half) {
	if h.invite == nil {
		delete(p.halves.answered, h.key)
		p.cfg.Ring.Store.Delete(halvesGroup, h.key.stored(), nil)
	}
	p.removeLamp(h)
}

// opensCall reports whether a job is an initial INVITE without a final response.
func (j *job) opensCall() bool {
	return j.r != nil && !j.r.Finished() && j.r.Message.Method() == "INVITE" && j.r.Message.ToTag() == ""
}

// trunkIn returns the trunk of this PN that a job's INVITE has come from, or "".
func (j *job) trunkIn() string {
	if !isMedia(j.r.From.Flow) {
		return ""
	}
	return trunkOf(j.r.Message)
}

func trunkOf(m *sipmsg.Message) string { return clip(private.TrunkOf(m).Name) }

// uriIn returns the URI of a header's first element, or "".
func uriIn(m *sipmsg.Message, h sipmsg.Header) string {
	a, _ := sipmsg.ParseNameAddr(top(m, h))
	return a.URI
}

// track sees the targets of a request before they are sent.
func (p *PN) track(j *job, targets []transaction.Target) {
	if !j.opensCall() {
		return
	}
	p.trackCaller(j)
	i := slices.IndexFunc(targets, func(t transaction.Target) bool { return isPhone(t.To) })
	if i < 0 || j.halves[calleeSide] != nil {
		return
	}
	m := targets[i].Message
	user := p.identity(cmp.Or(uriIn(m, sipmsg.PCalledPartyID), uriIn(m, sipmsg.To)))
	asserted := uriIn(m, sipmsg.PAssertedIdentity)
	h := &half{Side: calleeSide, User: user, From: clip(cmp.Or(asserted, uriIn(m, sipmsg.From))), To: user}
	if !m.WithholdsIdentity() && !anonymous(uriIn(m, sipmsg.From)) {
		h.remote = clip(asserted)
	}
	p.addHalf(j, h)
}

// trackCaller returns the caller's half of a job that opens a call; nil if that is not here, or
// nobody has authenticated the caller yet.
func (p *PN) trackCaller(j *job) *half {
	if m := j.r.Message; j.halves[callerSide] == nil && j.r.From.Group == 0 && (j.caller != "" || j.fromOwnAgent()) {
		h := &half{Side: callerSide, User: j.caller, From: j.caller, To: clip(cmp.Or(p.identity(m.RequestURI()), m.RequestURI()))}
		if j.fromOwnAgent() {
			h.User, h.From = "", clip(cmp.Or(uriIn(m, sipmsg.PAssertedIdentity), uriIn(m, sipmsg.From)))
		}
		if trunk := j.trunkIn(); trunk != "" {
			h.Trunks, h.Emergency = []string{strings.TrimSuffix(trunk, private.Outgoing)}, emergency.Marked(m)
		}
		p.halves.started++
		p.addHalf(j, h)
	}
	h := j.halves[callerSide]
	if h != nil {
		h.Emergency = h.Emergency || j.emergency
	}
	return h
}

func (p *PN) addHalf(j *job, h *half) {
	h.ID, h.CallID, h.State, h.Started, h.invite = cdr.NewID(), clip(j.r.Message.CallID()), trying, j.start, j.r
	h.Leg = j.leg.Below(j.recordID)
	if j.r.From.Group != 0 || j.recordID == "" {
		h.Leg = private.LegOf(j.r.Message)
	}
	j.halves[h.Side], p.halves.pending[j.r.Message] = h, j
	p.addLamp(h)
}

// calleeResponded sees a response of a target.
func (p *PN) calleeResponded(j *job, t *transaction.Target, resp *sipmsg.Message) {
	if h := j.halves[calleeSide]; h != nil && t != nil && isPhone(t.To) && j.opensCall() {
		p.assertCallee(j, t, resp)
		p.advance(h, resp)
	}
}

// advance takes a response to the INVITE of a half.
func (p *PN) advance(h *half, resp *sipmsg.Message) {
	switch status := resp.Status(); {
	case h.invite == nil, status == 100, status >= 300:
	case status < 200:
		h.State = ringing
	case len(p.halves.answered) < maxHalves:
		invite := h.invite.Message
		h.key = halfKey{dialogID(invite.CallID(), invite.FromTag(), resp.ToTag()), h.Side}
		if old := p.halves.answered[h.key]; old != nil {
			p.removeHalf(old)
		}
		h.State, h.invite, h.Heard, h.Dialogs = confirmed, nil, time.Now(), p.dialogsOf(invite, resp)
		h.Answered = h.Heard
		h.FirstCSeq, h.probed, p.halves.answered[h.key] = h.Dialogs[callerSide].CSeq, h.Heard, h
		p.storeHalf(h)
		p.lampChanged(h)
	}
}

// dialogsOf returns the dialog that a 2xx confirms, with the PNs' entries as its route set.
func (p *PN) dialogsOf(invite, ok *sipmsg.Message) (both [2]dialog.Dialog) {
	scope := scopeOf(invite)
	recorded := dialog.RecordedRoutes(ok)
	routes := slices.DeleteFunc(slices.Clone(recorded), func(entry string) bool {
		_, ours := p.sealer.open(scope, entry)
		return !ours
	})
	size := 0
	own := func(text string) string {
		size += len(text)
		return strings.Clone(text)
	}
	callID, from, to := own(invite.CallID()), "<"+own(uriIn(invite, sipmsg.From))+">", "<"+own(uriIn(invite, sipmsg.To))+">"
	fromTag, toTag := own(invite.FromTag()), own(ok.ToTag())
	callerTarget, calleeTarget := own(dialog.Contact(invite)), own(dialog.Contact(ok))
	if len(routes) != 2 {
		return both
	}
	toCaller := withClusterRoute(routes, recorded)
	slices.Reverse(recorded)
	toCallee := withClusterRoute([]string{routes[1], routes[0]}, recorded)
	if size+max(len(strings.Join(toCaller, "")), len(strings.Join(toCallee, ""))) > maxDialogsSize {
		return both
	}
	cseq, _ := invite.CSeq()
	return [2]dialog.Dialog{
		callerSide: {CallID: callID, From: from, To: to, LocalTag: fromTag, RemoteTag: toTag, Target: calleeTarget, Routes: toCallee, CSeq: cseq},
		calleeSide: {CallID: callID, From: to, To: from, LocalTag: toTag, RemoteTag: fromTag, Target: callerTarget, Routes: toCaller},
	}
}

// inviteEnded removes the halves of an INVITE that its final response has not confirmed.
func (p *PN) inviteEnded(invite *sipmsg.Message) {
	if j := p.halves.pending[invite]; j != nil {
		delete(p.halves.pending, invite)
		for _, h := range j.halves {
			if h != nil && h.invite != nil {
				p.removeHalf(h)
			}
		}
	}
}

// inCall sees a request that has the route of its dialog, or a 2xx to any request in a dialog.
func (p *PN) inCall(m *sipmsg.Message, from transaction.Peer) {
	number, method := m.CSeq()
	for requester, id := range [...]string{
		callerSide: dialogID(m.CallID(), m.FromTag(), m.ToTag()), calleeSide: dialogID(m.CallID(), m.ToTag(), m.FromTag()),
	} {
		if method == "BYE" {
			e := ending{At: time.Now(), By: [...]string{cdr.Caller, cdr.Callee}[requester], Reason: clip(top(m, sipmsg.ReasonHeader))}
			if release.IsCause(e.Reason) && !isPhone(from) {
				e.By = cdr.Network
			}
			if isMedia(from.Flow) && m.IsRequest() { // the IBCF has ended the trunk's session already
				e.audio = alg.Summary(m, side(requester) == callerSide)
			}
			p.endCall(id, e)
			continue
		}
		if !m.IsRequest() {
			p.cdrs.confirm(id, time.Now())
		}
		for _, h := range p.halvesOf(id) {
			if h.follow(m, side(requester), number, method) {
				h.Heard = time.Now()
				p.storeHalf(h)
			}
		}
	}
}

// follow notes the CSeq and the Contact of a message, and reports whether the half has changed.
func (h *half) follow(m *sipmsg.Message, requester side, number uint32, method string) (changed bool) {
	sender, d := requester.other(), &h.Dialogs[requester]
	if m.IsRequest() {
		if number <= d.CSeq {
			return false
		}
		sender, d.CSeq, changed = requester, number, true
	}
	peer := &h.Dialogs[sender.other()]
	if target := dialog.Contact(m); (method == "INVITE" || method == "UPDATE") && target != "" && target != peer.Target && len(target) < maxDialogsSize/4 {
		peer.Target, changed = strings.Clone(target), true
	}
	return changed
}

func (p *PN) halvesOf(dialog string) (found []*half) {
	for _, s := range []side{callerSide, calleeSide} {
		if h := p.halves.answered[halfKey{dialog, s}]; h != nil {
			found = append(found, h)
		}
	}
	return found
}

// endCall ends the halves and the record of a dialog, as far as they are here.
func (p *PN) endCall(dialog string, e ending) {
	here := p.halvesOf(dialog)
	for _, h := range here {
		if h.Side == callerSide {
			e.audio = e.audio.Worse(p.liveAudio(h.CallID)[h.CallID])
		}
		p.removeHalf(h)
	}
	if len(here) == 1 {
		p.halves.endings.add(dialog, e)
	}
	p.cdrs.bye(dialog, e)
}
