package calls

import (
	"cmp"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/report/charging"
	"bellwether/cscf/report/failure"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/service/release"
	"bellwether/cscf/service/replace"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua/dialog"
	"bellwether/ha"
	"bellwether/ha/chord"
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
	CallerSide side = iota
	CalleeSide
)

func (s side) other() side { return 1 - s }

// The states of a half.
const (
	trying    = "trying"
	Ringing   = "ringing"
	confirmed = "confirmed"
)

// Half is a call as the PN of one party knows it. The exported fields are stored.
type Half struct {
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

	Credential state.Credential `cbor:"34,keyasint,omitzero"` // of User, when the call began
	Callback   bool             `cbor:"35,keyasint,omitzero"` // it returns an emergency call

	key    halfKey              // once it is confirmed
	Invite *transaction.Request // until then
	Remote string               // the caller whom a ringing lamp names
	Phones []netip.Addr         `cbor:"-"` // of User, that call or ring
	far    chord.Peer           // the other party's PN, once FarPNs has read it
	probed time.Time
	alive  time.Time // when the phone last answered a probe
}

func (h *Half) cancelReason() string {
	if h.Invite == nil {
		return ""
	}
	return cdr.Clip(h.Invite.CancelReason())
}

type halfKey struct {
	dialog string // see dialogID
	side   side
}

func (k halfKey) stored() string { return halfPrefix + string(rune('0'+k.side)) + k.dialog }

// Invite is an INVITE without a final response, with the halves of its call that are here.
type Invite struct {
	Request *transaction.Request
	Halves  [2]*Half // by side
	Any     any      // of the proxy
}

type halves struct {
	pending  map[*sipmsg.Message]*Invite // by the INVITE as it came
	answered map[halfKey]*Half
	byUser   map[string][]*Half
	endings  endings
	leaving  bool // no call may begin here

	started, failed uint64       // calls of the callers here
	emergencies     []cdr.Record // the last ones, as at their final responses
}

func (hs *halves) all() iter.Seq[*Half] {
	return func(yield func(*Half) bool) {
		for _, in := range hs.pending {
			for _, h := range in.Halves {
				if h != nil && h.Invite != nil && !yield(h) {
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
func (cs *Calls) loadHalves() {
	cs.halves = halves{pending: map[*sipmsg.Message]*Invite{}, answered: map[halfKey]*Half{}, byUser: map[string][]*Half{}}
	cs.cfg.Store.Range(halvesGroup, func(r ha.Record) bool {
		key, ok := strings.CutPrefix(r.Key, halfPrefix)
		if h := new(Half); ok && key != "" && peers.Decoding.Unmarshal(r.Value, h) == nil && h.Side&^1 == 0 && time.Since(h.Heard) < callTimeout {
			h.key = halfKey{key[1:], h.Side}
			if h.Pending { // or a PN that restarts often would never see a probe time out
				h.result(408)
			}
			cs.halves.answered[h.key] = h
			cs.addLamp(h)
		}
		return true
	})
}

func (cs *Calls) storeHalf(h *Half) {
	value, _ := cbor.Marshal(h) // its types always encode
	cs.cfg.Store.Share(halvesGroup, h.key.stored(), value, h.Heard.Add(callTimeout), nil)
}

func (cs *Calls) RemoveHalf(h *Half) {
	if h.Invite == nil {
		delete(cs.halves.answered, h.key)
		cs.cfg.Store.Delete(halvesGroup, h.key.stored(), nil)
	}
	cs.removeLamp(h)
}

func TrunkOf(m *sipmsg.Message) string { return cdr.Clip(private.TrunkOf(m).Name) }

// Advance takes a response to the INVITE of a half.
func (cs *Calls) Advance(h *Half, resp *sipmsg.Message) {
	switch status := resp.Status(); {
	case h.Invite == nil, status == 100, status >= 300:
	case status < 200:
		h.State = Ringing
	case len(cs.halves.answered) < maxHalves:
		invite := h.Invite.Message
		h.key = halfKey{DialogID(invite.CallID(), invite.FromTag(), resp.ToTag()), h.Side}
		if old := cs.halves.answered[h.key]; old != nil {
			cs.RemoveHalf(old)
		}
		h.State, h.Invite, h.Heard, h.Dialogs = confirmed, nil, time.Now(), cs.dialogsOf(invite, resp)
		h.Answered = h.Heard
		h.FirstCSeq, h.probed, cs.halves.answered[h.key] = h.Dialogs[CallerSide].CSeq, h.Heard, h
		cs.storeHalf(h)
		cs.lampChanged(h)
	}
}

// dialogsOf returns the dialog that a 2xx confirms, with the PNs' entries as its route set.
func (cs *Calls) dialogsOf(invite, ok *sipmsg.Message) (both [2]dialog.Dialog) {
	scope := flowtoken.ScopeOf(invite)
	recorded := dialog.RecordedRoutes(ok)
	routes := slices.DeleteFunc(slices.Clone(recorded), func(entry string) bool {
		_, ours := cs.sealer.Open(scope, entry)
		return !ours
	})
	size := 0
	own := func(text string) string {
		size += len(text)
		return strings.Clone(text)
	}
	callID, from, to := own(invite.CallID()), "<"+own(invite.URIIn(sipmsg.From))+">", "<"+own(invite.URIIn(sipmsg.To))+">"
	fromTag, toTag := own(invite.FromTag()), own(ok.ToTag())
	callerTarget, calleeTarget := own(dialog.Contact(invite)), own(dialog.Contact(ok))
	if len(routes) != 2 {
		return both
	}
	toCaller := flowtoken.WithClusterRoute(routes, recorded)
	slices.Reverse(recorded)
	toCallee := flowtoken.WithClusterRoute([]string{routes[1], routes[0]}, recorded)
	if size+max(len(strings.Join(toCaller, "")), len(strings.Join(toCallee, ""))) > maxDialogsSize {
		return both
	}
	cseq, _ := invite.CSeq()
	return [2]dialog.Dialog{
		CallerSide: {CallID: callID, From: from, To: to, LocalTag: fromTag, RemoteTag: toTag, Target: calleeTarget, Routes: toCallee, CSeq: cseq},
		CalleeSide: {CallID: callID, From: to, To: from, LocalTag: toTag, RemoteTag: fromTag, Target: callerTarget, Routes: toCaller},
	}
}

// inviteEnded removes the halves of an INVITE that its final response has not confirmed.
func (cs *Calls) inviteEnded(invite *sipmsg.Message) {
	if in := cs.halves.pending[invite]; in != nil {
		delete(cs.halves.pending, invite)
		for _, h := range in.Halves {
			if h != nil && h.Invite != nil {
				cs.RemoveHalf(h)
			}
		}
	}
}

// InCall sees a request that has the route of its dialog, or a 2xx to any request in a dialog.
func (cs *Calls) InCall(m *sipmsg.Message, from transaction.Peer) {
	number, method := m.CSeq()
	for requester, id := range [...]string{
		CallerSide: DialogID(m.CallID(), m.FromTag(), m.ToTag()), CalleeSide: DialogID(m.CallID(), m.ToTag(), m.FromTag()),
	} {
		if method == "BYE" {
			bye := cdr.Bye(m, side(requester) == CalleeSide, time.Now())
			e := ending{At: bye.At, By: bye.By, Reason: bye.Reason}
			if release.IsCause(e.Reason) && !transport.IsPhone(from) {
				e.By = cdr.Network
			}
			if transport.IsMedia(from.Flow) && m.IsRequest() { // the IBCF has ended the trunk's session already
				e.audio = alg.Summary(m, side(requester) == CallerSide)
			}
			cs.noteBye(id, side(requester))
			cs.endCall(id, e)
			continue
		}
		if !m.IsRequest() {
			cs.Records.Queue.confirm(id, time.Now())
		}
		for _, h := range cs.halvesOf(id) {
			if h.follow(m, side(requester), number, method) {
				h.Heard = time.Now()
				cs.storeHalf(h)
			}
		}
	}
}

// follow notes the CSeq and the Contact of a message, and reports whether the half has changed.
func (h *Half) follow(m *sipmsg.Message, requester side, number uint32, method string) (changed bool) {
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

func (cs *Calls) halvesOf(dialog string) (found []*Half) {
	for _, s := range []side{CallerSide, CalleeSide} {
		if h := cs.halves.answered[halfKey{dialog, s}]; h != nil {
			found = append(found, h)
		}
	}
	return found
}

// endCall ends the halves and the record of a dialog, as far as they are here.
func (cs *Calls) endCall(dialog string, e ending) {
	here := cs.halvesOf(dialog)
	for _, h := range here {
		if h.Side == CallerSide {
			e.audio = e.audio.Worse(cs.liveAudio(h.CallID)[h.CallID])
		}
		cs.RemoveHalf(h)
	}
	if len(here) == 1 {
		cs.halves.endings.add(dialog, e)
	}
	cs.Records.Queue.bye(dialog, e)
}

// TransferorsDialog is the argument of charging.CompleteRefer.
func (cs *Calls) TransferorsDialog(callID, localTag, remoteTag string) charging.Dialog {
	called := cs.halvesOf(DialogID(callID, localTag, remoteTag))
	if h := cmp.Or(append(called, cs.halvesOf(DialogID(callID, remoteTag, localTag))...)...); h != nil {
		return charging.Dialog{Leg: h.Leg, PeerIsCallee: len(called) > 0, Answered: h.Answered}
	}
	return charging.Dialog{}
}

// EndMusic takes a PN that is down. It may take this one for down too, and send a resume straight to
// the held phone, which would then hear the music in the conversation.
func (cs *Calls) EndMusic(far chord.Peer) {
	for _, h := range cs.halves.answered {
		if d := h.Dialogs[h.Side]; len(d.Routes) >= 2 && flowtoken.Read(d.Routes[1]).PN == far {
			cs.alg.EndMusic(d.CallID)
		}
	}
}

// FarPNs returns the other party's PN of each answered call.
func (cs *Calls) FarPNs() (pns []chord.Peer) {
	for _, h := range cs.halves.answered {
		if routes := h.Dialogs[h.Side].Routes; h.far == "" && len(routes) >= 2 {
			h.far = flowtoken.Read(routes[1]).PN
		}
		if !h.gone() {
			pns = append(pns, h.far)
		}
	}
	return pns
}

// OwnHalf returns the half of the party with the local tag in an answered call, or nil.
func (cs *Calls) OwnHalf(callID, localTag, remoteTag string) *Half {
	if localTag == remoteTag { // the callee has copied the caller's
		return nil
	}
	return cmp.Or(
		cs.halves.answered[halfKey{DialogID(callID, remoteTag, localTag), CalleeSide}],
		cs.halves.answered[halfKey{DialogID(callID, localTag, remoteTag), CallerSide}],
	)
}

// Add begins a half of the call of an INVITE.
func (cs *Calls) Add(in *Invite, h *Half) {
	h.ID, h.CallID, h.State, h.Invite = cdr.NewID(), cdr.Clip(in.Request.Message.CallID()), trying, in.Request
	h.Credential = cs.users[h.User].credential
	in.Halves[h.Side], cs.halves.pending[in.Request.Message] = h, in
	if h.Side == CallerSide {
		cs.halves.started++
	}
	cs.addLamp(h)
}

// Pending goes through the INVITEs without a final response.
func (cs *Calls) Pending() iter.Seq[*Invite] { return maps.Values(cs.halves.pending) }

// Answered takes the final response to any request.
func (cs *Calls) Answered(a transaction.Answer) {
	if in := cs.halves.pending[a.Request]; in != nil && failure.Failed(a.Status) && in.Halves[CallerSide] != nil {
		cs.halves.failed++
	}
	cs.inviteEnded(a.Request)
	if len(cs.owed) > 0 && a.Request.Method() == "BYE" {
		cs.byeAnswered(a.Request, a.Status)
	}
}

// Record keeps the record of a caller's half, as at its final response.
func (cs *Calls) Record(dialog string, r cdr.Record) {
	cs.Records.Queue.Add(dialog, r)
	if last := cs.halves.emergencies; r.Emergency {
		cs.halves.emergencies = append(last[max(0, len(last)+1-maxEmergencies):], r)
	}
}

// unanswered returns what a half knows of its INVITE before a final response.
func (h *Half) unanswered(invite *sipmsg.Message) cdr.Proxied {
	p := cdr.Proxied{
		CallID: cdr.Clip(invite.CallID()), From: cdr.Clip(invite.URIIn(sipmsg.From)), To: cdr.Clip(invite.RequestURI()), Caller: cdr.Clip(h.From),
		Half: "orig", Start: h.Started, Emergency: h.Emergency, NumbersIn: cdr.NumbersOf(invite),
	}
	if h.User == "" {
		p.TrunkIn = TrunkOf(invite)
	}
	return p
}

// Proxied returns what a half knows of its INVITE at the first final response.
func (h *Half) Proxied(invite, resp *sipmsg.Message, pn chord.Peer, now time.Time) cdr.Proxied {
	p := h.unanswered(invite)
	p.ID, p.Status, p.Workers = cdr.NewID(), resp.Status(), []string{string(pn)}
	p.Emergency, p.TrunkOut, p.NumbersOut = p.Emergency || emergency.IsAlternative(resp), TrunkOf(resp), cdr.NumbersOf(resp)
	if p.Status < 300 {
		p.Answer, p.AnsweredBy = now, cmp.Or(cdr.AnsweredBy(resp), cdr.CalledBy(invite))
	}
	return p
}

// RecordOf returns the record of what Proxied has returned. That of an answered call stays open.
func (h *Half) RecordOf(p cdr.Proxied, resp *sipmsg.Message, now time.Time) cdr.Record {
	if !p.Answer.IsZero() {
		return p.Record()
	}
	end := cdr.Rejection(p.Status, resp, now)
	if end.Outcome == cdr.Cancelled {
		end.Reason = h.cancelReason()
	}
	return p.Record().Close(end)
}
