package alg

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha512"
	"encoding/hex"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/media/codec"
	"bellwether/media/relay/control"
	"bellwether/media/relay/session"
)

// leg is the signalling state of one session. Its exported fields are stored, and its
// arrays are indexed by side.
type leg struct {
	ID        string
	CallID    string
	Caller    Direction
	CallerTag string
	Branches  []string // of the initial INVITEs
	Created   int64    // Unix seconds

	Edge  uint64
	Trunk string `json:",omitempty"`
	User  string
	Peer  netip.AddrPort // where the user agent's SIP comes from
	NAT   bool           `json:",omitempty"`

	CoreLeg CoreLeg `json:",omitzero"`

	Emergency bool `json:",omitempty"`
	HoldOnly  bool `json:",omitempty"` // see direct.go; Caller is then the holder's side

	Plays     bool          `json:",omitempty"` // the relay may add sounds and keys
	Ringback  bool          `json:",omitempty"`
	Keys      keyState      `json:",omitzero"`
	keys      []session.Key // the latest for the gateway
	keysGiven uint64        // the number of the last that a gateway was told of

	Transcodes bool           `json:",omitempty"` // where the sides have no common codec
	shares     [2]codec.Share // see charge
	Retried    uint32         `json:",omitempty"` // the caller's CSeq of the INVITE that the phone got again
	AMR        bool           `json:",omitempty"` // see amr.go

	RetriedAgain uint32 `json:",omitempty"` // how often after the second time
	OtherProfile bool   `json:",omitempty"` // it has refused the first one; see changeProfile

	Host   state.GroupID `json:",omitempty"` // see control.Poll
	Ports  session.PortRange
	Local  [2]netip.Addr
	Public netip.Addr `json:",omitzero"` // of the access side

	CorePublic netip.Addr `json:",omitzero"`
	CoreNAT    netip.Addr `json:",omitzero"`
	Transit    bool       `json:",omitempty"`
	Pinhole    bool       `json:",omitempty"` // of the access side
	KeepAlive  bool       `json:",omitempty"`

	Secret      []byte // all keys are derived from it
	Terminates  bool   `json:",omitempty"` // encryption ends at the relay
	RequireSDES bool   `json:",omitempty"` // of the access side
	Profile     profile
	Fingerprint string `json:",omitempty"` // of our certificate, if the access side is WebRTC

	Streams []stream
	Dialogs []*dialog // the first has no tag, and holds the initial INVITE for each fork
	Active  string    // the tag of the dialog whose media is relayed
	Resume  []byte    `json:",omitempty"`

	// Renewals is added to the version of a side's SDP, which changes with our key or codecs alone.
	Renewals [2]uint64 `json:",omitzero"`

	Gateway    uint64        `json:",omitempty"` // control.Poll.Gateway of the one that has the session
	Handovers  int           `json:",omitempty"`
	resumeSafe chan struct{} // closed when Resume is stored

	stored   []byte // the last record
	storedAt time.Time
	seen     time.Time // of the last message or packet, or of the end
	reported time.Time
	report   session.Report
	ended    bool

	unauthenticated bool // see Edge

	heard [2]time.Time // see hear
}

// stream is the relay's part of one media description.
type stream struct {
	Port        uint16 // the first of portsPerStream; 0: none
	Rekeys      [2]int // an SDES key is not used again after its crypto context has ended
	ICERestarts int    `json:",omitempty"`
}

// profile is how a stream whose encryption ends at the relay is offered to a side.
type profile struct {
	Proto string `json:",omitempty"`
	Suite string `json:",omitempty"` // of SDES; "": none
}

const (
	protoRTP     = "RTP/AVP"
	protoSRTP    = "RTP/SAVP"
	protoWebRTC  = "UDP/TLS/RTP/SAVPF"
	defaultSuite = "AES_CM_128_HMAC_SHA1_80"
)

func (a *ALG) newLeg(m *sipmsg.Message, from Direction, e Edge) *leg {
	st, peer := a.cfg.State(), e.Flow.Remote.Addr().Unmap()
	g := &leg{
		ID:     control.SessionID(a.cfg.Group, rand.Text()[:13], [2]string{"orig", "term"}[from], strings.ToValidUTF8(m.CallID(), "?")),
		CallID: strings.Clone(m.CallID()), Caller: from, CallerTag: strings.Clone(m.FromTag()), Created: time.Now().Unix(),
		Edge: e.ID, Trunk: e.Trunk, User: strings.Clone(e.User), Peer: e.Flow.Remote, NAT: e.behindNAT(m, from), Emergency: e.Emergency,
		Secret: []byte(rand.Text() + rand.Text()), Profile: profile{Proto: protoRTP}, Dialogs: []*dialog{{}},
	}
	g.Gateway, g.RequireSDES = a.own.gateway, e.RequireSDES && !e.Emergency
	g.Transit, g.CoreNAT, g.Pinhole = e.Transit, e.CoreNAT, a.cfg.Site.Masqueraded(peer)
	g.KeepAlive, g.unauthenticated = e.KeepAlive, e.Unauthenticated
	g.Ports.Low, g.Ports.High = st.MediaPorts()
	remotes := [2]netip.Addr{access: peer}
	if from == core {
		remotes[core] = firstAddress(m)
	}
	for side, remote := range remotes {
		g.Local[side] = a.cfg.Site.Local(remote)
	}
	g.Public, g.CorePublic = a.cfg.Site.Public(access, g.Local[access], peer), a.cfg.Site.Public(core, g.Local[core], peer)
	if e.Transit {
		return g
	}
	g.Plays, g.AMR = true, a.HasAMR()
	srtp := srtpSetting(st)
	g.Terminates = e.webRTC() || e.SDES || e.Trunk != "" || srtp != state.SRTPEndToEnd
	switch {
	case e.webRTC():
		g.Profile.Proto = protoWebRTC
		g.Fingerprint, _ = session.Fingerprint(g.derive("certificate")) // fails only for a short seed
	case e.SDES, e.Trunk == "" && srtp == state.SRTPWithTLS && e.Flow.Transport == sipmsg.TLS:
		g.Profile = profile{protoSRTP, defaultSuite}
	case e.Trunk == "" && srtp == state.SRTPOptional:
		g.Profile.Suite = defaultSuite
	}
	return g
}

func (g *leg) isWebRTC(side Direction) bool { return side == access && g.Fingerprint != "" }

// advertised returns the relay's address in the SDP for a side.
func (g *leg) advertised(side Direction) netip.Addr {
	if side == access {
		return cmp.Or(g.Public, g.Local[access])
	}
	return cmp.Or(g.CorePublic, g.Local[core])
}

func (g *leg) port(side Direction, index int) uint16 { return g.Streams[index].Port + 2*uint16(side) }

// derive returns 64 secret bytes for a purpose.
func (g *leg) derive(purpose ...any) []byte {
	mac := hmac.New(sha512.New, g.Secret)
	mac.Write(fmt.Appendln(nil, purpose...))
	return mac.Sum(nil)
}

func (g *leg) sdesKey(side Direction, index int, suite string) []byte {
	return g.derive("sdes", side, index, suite, g.Streams[index].Rekeys[side])[:session.KeyLength(suite)]
}

func (g *leg) iceCredentials(index int) (ufrag, pwd string) {
	secret := g.derive("ice", index, g.Streams[index].ICERestarts)
	return hex.EncodeToString(secret[:4]), hex.EncodeToString(secret[4:20])
}

// session returns what the gateway is to do.
func (g *leg) session(st *state.State) session.Session {
	d := g.dialog(g.Active)
	sides := d.Agreed
	if len(sides[access]) == 0 { // media may arrive before the first answer
		for side, o := range d.Offers {
			if o != nil {
				sides[side], sides[1-side] = o.Media, make([]media, len(o.Media))
				for i, m := range o.Media {
					sides[1-side][i] = media{Mode: m.Mode, Suite: m.Forward.Suite}
				}
			}
		}
	}
	s := session.Session{ID: g.ID, Created: g.Created, Ports: g.Ports, Resume: g.Resume, Handovers: g.Handovers, Streams: make([]session.Stream, len(sides[access]))}
	for i := range s.Streams {
		near, far := sides[access][i], sides[core][i]
		if !near.Mode.relayed() {
			continue
		}
		mux := near.Mux && far.Mux && !g.isWebRTC(access)
		s.Streams[i] = session.Stream{
			Kind: max(near.Kind, far.Kind), ClockRate: cmp.Or(sides[d.Offerer.other()][i].ClockRate, sides[d.Offerer][i].ClockRate),
			Held:   !d.Confirmed || near.Held || far.Held,
			Access: g.side(st, access, i, near, mux), Core: g.side(st, core, i, far, mux),
		}
	}
	g.addSounds(st, d, s.Streams)
	return s
}

func (g *leg) side(st *state.State, side Direction, index int, m media, mux bool) session.Side {
	s := session.Side{Local: netip.AddrPortFrom(g.Local[side], g.port(side, index)), Mux: mux, Version: m.Version, KeepAlive: g.KeepAlive}
	s.Splice = g.Trunk != "" && m.Mode == terminated // a transfer changes the phone, and direct media the trunk's source
	s.Splice = s.Splice || g.Transcodes && m.readable()
	if s.Public, s.Signalling = g.CorePublic, cmp.Or(g.CoreNAT, m.Source); side == access {
		s.Public, s.Signalling, s.Pinhole = g.Public, g.Peer.Addr().Unmap(), g.Pinhole
	}
	if s.Sender = s.Signalling; side == core || g.Transit {
		s.Sender = cmp.Or(m.Source, m.RTP.Addr())
	}
	if g.isWebRTC(side) {
		s.WebRTC = &session.WebRTC{Seed: g.derive("certificate"), RemoteUfrag: m.Ufrag, RemoteFingerprint: m.Fingerprint, Active: m.Setup == "passive"}
		s.WebRTC.Ufrag, s.WebRTC.Pwd = g.iceCredentials(index)
		return s
	}
	s.Remote, s.RemoteRTCP = g.destination(st, side, m, m.RTP), g.destination(st, side, m, m.RTCP)
	if m.Suite != "" {
		s.SDES = &session.SDES{Suite: m.Suite, LocalKey: g.sdesKey(side, index, m.Suite), RemoteKey: m.Key, RemoteKeys: m.Keys}
	}
	return s
}
