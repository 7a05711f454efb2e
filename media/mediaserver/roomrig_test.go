package mediaserver

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"

	"bellwether/controller/machine"
	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/codec"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/mediaserver/ivr"
	"bellwether/media/mediaserver/kv/kvtest"
	"bellwether/media/offer"
)

const (
	openRoom, lockedRoom, roomPIN = "70", "71", "4711"
	colleague                     = "sip:21@" + domain
)

// venue is a server with rooms in virtual time. It is also the server's transaction.Env, network
// and records.
type venue struct {
	machine.Virtual
	t       testing.TB
	machine machine.Machine
	state   *state.State
	server  *Server
	addr    netip.Addr // of the server
	events  chan func()

	records sync.Map
	sockets sync.Map // *venueSocket by address
	guests  sync.Map // *guest by Call-ID and by address
	dialled uint16

	// Of the events.
	layer *transaction.Layer
	port  uint16
}

func withVenue(t *testing.T, test func(*venue)) {
	synctest.Test(t, func(t *testing.T) {
		v := newVenue(t, netip.MustParseAddr("192.0.2.1"))
		v.machine.Virtual = v
		v.start()
		defer v.close()
		test(v)
	})
}

func newVenue(t testing.TB, addr netip.Addr) *venue {
	v := &venue{t: t, state: roomState(t), addr: addr, events: make(chan func(), 10_000), port: 20000}
	go func() {
		for fn := <-v.events; fn != nil; fn = <-v.events {
			fn()
		}
	}()
	return v
}

func (v *venue) close() {
	v.server.Close()
	v.Post(nil)
}

func roomState(t testing.TB) *state.State {
	st, results := state.New().Apply(1, []state.Command{
		{RaiseSchema: &state.RaiseSchema{To: state.Version}},
		{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{IMPI: "21@" + domain, Identities: []state.Identity{{URI: colleague}}}}}},
		state.Extension{Number: openRoom, Room: &state.Room{}}.Put(),
		state.Extension{Number: lockedRoom, Room: &state.Room{PIN: roomPIN}}.Put(),
	})
	for _, r := range results {
		if err := r.Check(); err != nil {
			t.Fatal(err)
		}
	}
	return st
}

func (v *venue) start() {
	v.server = must(Start(Config{
		Domain: domain, RTP: v.addr, Store: &kvtest.Store{}, Records: v, Machine: v.machine,
		State:   func() *state.State { return v.state },
		NextHop: func(*sipmsg.Message) (transaction.Peer, bool) { return trusted, true },
		Do:      func(_ string, fn func(*transaction.Layer, error)) { v.Post(func() { fn(v.layer, nil) }) },
	}))
	layer := transaction.New(transaction.Config{SentBy: func(transaction.Peer) string { return Host }, Token: "media", Secret: []byte("secret")}, venueEnv{v}, v.server)
	v.Post(func() { v.layer = layer })
}

func (v *venue) failOver() {
	v.server.Stop()
	synctest.Wait()
	v.addr = v.addr.Next()
	v.start()
}

func (v *venue) Post(fn func())    { v.events <- fn }
func (v *venue) Delete(key string) { v.records.Delete(key) }

func (v *venue) Put(key string, value []byte, safe func(error)) {
	if v.records.Store(key, value); safe != nil {
		safe(nil)
	}
}

func (v *venue) Load(string) map[string][]byte {
	all := map[string][]byte{}
	for key, value := range v.records.Range {
		all[key.(string)] = value.([]byte)
	}
	return all
}

func (v *venue) deliver(m *sipmsg.Message) {
	v.Post(func() { v.layer.Receive(must(sipmsg.Parse(m.Bytes())), trusted) })
}

type venueEnv struct{ *venue }

func (venueEnv) Now() time.Time { return time.Now() }

func (v venueEnv) After(d time.Duration, fn func()) func() {
	t := time.AfterFunc(d, func() { v.Post(fn) })
	return func() { t.Stop() }
}

func (v venueEnv) Send(_ transaction.Peer, raw []byte) {
	m := must(sipmsg.Parse(raw))
	g, _ := v.guests.Load(m.CallID())
	g.(*guest).receiveSIP(m)
}

type datagram struct {
	data []byte
	from netip.AddrPort
}

type venueSocket struct {
	machine.UDPConn
	venue   *venue
	addr    netip.AddrPort
	queue   chan datagram
	closed  chan struct{}
	closing sync.Once
}

func (v *venue) BindUDP(at netip.AddrPort) (machine.UDPConn, error) {
	v.port += 2
	s := &venueSocket{venue: v, addr: netip.AddrPortFrom(at.Addr(), v.port), queue: make(chan datagram), closed: make(chan struct{})}
	v.sockets.Store(s.addr, s)
	return s, nil
}

func (s *venueSocket) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(s.addr) }
func (s *venueSocket) Close() error        { s.closing.Do(func() { close(s.closed) }); return nil }

func (s *venueSocket) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	select {
	case d := <-s.queue:
		return copy(b, d.data), d.from, nil
	case <-s.closed:
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

func (s *venueSocket) WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error) {
	if g, ok := s.venue.guests.Load(to); ok {
		g.(*guest).receiveRTP(b)
	}
	return len(b), nil
}

// guest is a phone with one codec.
type guest struct {
	venue     *venue
	addr      netip.AddrPort
	codec     offer.Codec
	dialog    dialog.Dialog
	responses chan *sipmsg.Message
	status    int // of the first INVITE

	mu        sync.Mutex
	direction offer.Direction
	server    netip.AddrPort
	decoder   codec.Decoder
	heard     []int16
	dismissed bool // by a BYE
}

func (v *venue) dial(room, identity, codecName string) *guest {
	defer synctest.Wait()
	return v.dialFrom(netip.AddrPortFrom(desk.Addr.Addr(), 4000+2*v.dialled), room, identity, codecName)
}

func (v *venue) dialFrom(addr netip.AddrPort, room, identity, codecName string) *guest {
	g := v.invite(addr, room, identity, codecName, nil)
	if g.status == 200 {
		g.acknowledge()
	}
	return g
}

func (g *guest) acknowledge() { g.venue.deliver(desk.ACK(&g.dialog, g.dialog.CSeq)) }

// invite sends no ACK. replaced may be nil.
func (v *venue) invite(addr netip.AddrPort, room, identity, codecName string, replaced *guest) *guest {
	v.dialled++
	g := &guest{
		venue: v, addr: addr, responses: make(chan *sipmsg.Message, 100), direction: offer.SendRecv,
		dialog: desk.New(fmt.Sprint("guest", v.dialled), "", service.RoomURI(domain, room)), decoder: must(codec.NewDecoder(codecName, tone.Rate)),
	}
	g.codec, _ = offer.Lookup(codecName)
	if i := slices.IndexFunc(offer.AMRCodecs, func(c offer.Codec) bool { return c.Name == codecName }); i >= 0 {
		g.codec = offer.AMRCodecs[i]
	}
	v.guests.Store(g.addr, g)
	v.guests.Store(g.dialog.CallID, g)
	invite := desk.Request(&g.dialog, "INVITE")
	invite.Add(sipmsg.PAssertedIdentity, "<"+identity+">")
	if replaced != nil {
		invite.AddNamed("Replaces", replaced.dialog.CallID+";from-tag="+replaced.dialog.LocalTag+";to-tag="+replaced.dialog.RemoteTag)
	}
	response := g.ask(g.describe(invite))
	if g.status = response.Status(); g.status == 200 {
		g.dialog = g.dialog.Confirm(response)
	}
	return g
}

func (g *guest) describe(m *sipmsg.Message) *sipmsg.Message {
	audio := offer.Media{Kind: offer.Audio, Proto: "RTP/AVP", Port: g.addr.Port(), Codecs: []offer.Codec{g.codec}, Direction: g.direction}
	m.SetBody(sdp.ContentType, (&offer.Session{Addr: g.addr.Addr(), Media: []offer.Media{audio}}).Marshal())
	return m
}

func (g *guest) ask(m *sipmsg.Message) *sipmsg.Message {
	g.venue.deliver(m)
	return receive(g.venue.t, g.responses)
}

func (g *guest) hangUp() { g.ask(desk.Request(&g.dialog, "BYE")) }

func (g *guest) direct(d offer.Direction) {
	g.mu.Lock()
	g.direction = d
	g.mu.Unlock()
	g.ask(g.describe(desk.Request(&g.dialog, "UPDATE")))
}

func (g *guest) press(keys string) *guest {
	for _, key := range []byte(keys) {
		info := desk.Request(&g.dialog, "INFO")
		info.SetBody("application/dtmf", []byte{key})
		g.ask(info)
	}
	synctest.Wait()
	return g
}

// hum sends a tone until the test ends, also on hold.
func (g *guest) hum(hz float64, amplitude int16) *guest {
	voice, encoder, pcm := tone.NewGenerator(hz, amplitude), must(codec.NewEncoder(g.codec.Name, tone.Rate)), make([]int16, codec.FrameSamples(tone.Rate))
	h := rtp.Header{Version: 2, PayloadType: g.codec.PT}
	go func() {
		time.Sleep(7 * time.Millisecond) // never at the instant of the mixer's frame
		ivr.Pace(g.venue.t.Context().Done(), func(bool) bool {
			voice.Fill(pcm)
			h.SequenceNumber, h.Timestamp = h.SequenceNumber+1, h.Timestamp+g.codec.Rate/50
			g.mu.Lock()
			socket, _ := g.venue.sockets.Load(g.server)
			g.mu.Unlock()
			to := socket.(*venueSocket)
			select {
			case to.queue <- datagram{must((&rtp.Packet{Header: h, Payload: must(encoder.Encode(nil, pcm))}).Marshal()), g.addr}:
			case <-to.closed:
			}
			return true
		})
	}()
	return g
}

func (g *guest) receiveSIP(m *sipmsg.Message) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(m.Body()) > 0 {
		audio := must(offer.Parse(m.Body())).Media[0]
		g.server = netip.AddrPortFrom(audio.Addr, audio.Port)
	}
	switch {
	case !m.IsRequest():
		if m.Status() >= 200 {
			g.responses <- m
		}
	case m.Method() == "INVITE":
		g.venue.deliver(g.describe(m.Response(200, "", "")))
	case m.Method() == "BYE":
		g.dismissed = true
		g.venue.deliver(m.Response(200, "", ""))
	}
}

func (g *guest) receiveRTP(b []byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var p rtp.Packet
	if p.Unmarshal(b) == nil && p.PayloadType == g.codec.PT {
		g.heard = must(g.decoder.Decode(g.heard, p.Payload))
	}
}

// take returns what the guest has heard since the last time.
func (g *guest) take() (pcm []int16, dismissed bool) {
	synctest.Wait()
	g.mu.Lock()
	defer g.mu.Unlock()
	pcm, g.heard = g.heard, nil
	return pcm, g.dismissed
}

// hearing is the tones that each guest should hear.
type hearing map[*guest][]float64

// expect listens after half a second.
func (v *venue) expect(when string, want hearing) {
	v.t.Helper()
	time.Sleep(500 * time.Millisecond)
	for g := range want {
		g.take()
	}
	time.Sleep(200 * time.Millisecond)
	for g, tones := range want {
		pcm, _ := g.take()
		got := slices.DeleteFunc([]float64{400, 650, 1050, 1750}, func(hz float64) bool {
			d, heard := tone.Detect(pcm, []float64{hz})
			return !heard || d.Level < -35
		})
		if !slices.Equal(got, tones) {
			v.t.Errorf("%s, %s with %s hears %v, want %v", when, g.dialog.CallID, g.codec.Name, got, tones)
		}
	}
}

// wasTold checks all that a guest with PCMU has heard.
func (g *guest) wasTold(dismissed bool, clips ...ivr.Clip) {
	g.venue.t.Helper()
	pcm, ended := g.take()
	heard := g711.PCMU.Encode(nil, pcm)
	for _, clip := range clips {
		if !bytes.Contains(heard, g711.PCMU.Encode(nil, g711.PCMU.Decode(nil, clip.Audio()))) {
			g.venue.t.Errorf("%s has not heard %v", g.dialog.CallID, clip)
		}
	}
	if ended != dismissed {
		g.venue.t.Errorf("%s was dismissed: %v", g.dialog.CallID, ended)
	}
}
