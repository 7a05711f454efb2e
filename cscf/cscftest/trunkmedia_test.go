package cscftest_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
	mediarelay "bellwether/media/relay"
	"bellwether/media/relay/control"
	mediasession "bellwether/media/relay/session"
	"bellwether/packaging/soak"
)

// mediaHost returns a loopback address of this process alone.
func mediaHost(n byte) netip.Addr {
	return netip.AddrFrom4([4]byte{127, 128 | byte(os.Getpid()>>8), byte(os.Getpid()), n})
}

// realGateway starts its loop outside the bubble, where waiting for a socket stops no clock.
type realGateway struct {
	*mediarelay.Gateway
	calls   chan func() error
	results chan error
}

func (g realGateway) Put(s mediasession.Session) error {
	g.calls <- func() error { return g.Gateway.Put(s) }
	return <-g.results
}

// mediaOffice has SIP in virtual time, and a relay with real sockets.
type mediaOffice struct {
	*ims
	test                    *testing.T
	provider, first, second *Phone
	replaceRelay            func(meanwhile ...func()) // as at a failover: what it has not reported is lost

	sounds func(mediasession.Sound, string) [][]byte // of the next relay
}

func runTrunkMedia(t *testing.T, name string, trunk state.Trunk, test func(t *testing.T, o *mediaOffice)) {
	calls, results := make(chan func() error), make(chan error)
	defer close(calls)
	go func() {
		for call := range calls {
			results <- call()
		}
	}()
	runTrunks(t, name, func(t *testing.T, c *ims) {
		node, _ := c.State().Node("a")
		node.Service = mediaHost(1)
		c.Apply(state.Command{PutNode: &node})
		c.Apply(state.Command{RaiseSchema: &state.RaiseSchema{To: state.Version}})
		phone := func(n byte, impi, aor string) *Phone {
			return c.NewPhone("a", fmt.Sprint(mediaHost(n), ":5060"), impi, aor)
		}
		o := &mediaOffice{
			ims: c, test: t, provider: phone(2, "", "sip:0401234567@provider.test"),
			first: phone(3, "alice", "sip:alice@ims.test"), second: phone(4, "bob", "sip:bob@ims.test"),
		}
		trunk.Server, trunk.Relay = "sip:"+o.provider.Addr.String(), state.RelayAlways
		c.trunk(1, trunk)
		registered(o.first, o.second)
		c.incoming(state.Route{Users: []string{o.first.AOR}})
		stop := func() {}
		defer func() { stop() }()
		o.replaceRelay = func(meanwhile ...func()) {
			stop()
			for _, f := range meanwhile {
				f()
			}
			stop = o.startRelay(realGateway{mediarelay.New(mediarelay.Config{Sounds: o.sounds}), calls, results})
		}
		o.replaceRelay()
		test(t, o)
	})
}

func (o *mediaOffice) startRelay(g realGateway) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		control.Run(ctx, control.Config{
			Node: "a", Gateway: g, State: o.State, Bound: func() []netip.AddrPort { return nil }, Log: slog.New(slog.DiscardHandler),
			Query: func(_ context.Context, _ state.GroupID, query []byte) ([]byte, error) {
				return o.p[0].Queries().Respond(context.Background(), query)
			},
			Wait: func(ctx context.Context, _ func(*state.State) bool) (*state.State, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			},
		})
	})
	o.Settle()
	return func() {
		cancel()
		wg.Wait()
		g.Close()
	}
}

// rtpEndpoint is the media of a phone or provider. Its SRTP refuses a repeated index, and
// starts each key of its peer at rollover counter 0.
type rtpEndpoint struct {
	t            *testing.T
	conn         *net.UDPConn
	to           netip.AddrPort
	next, last   rtp.Header // to send; received
	key, peerKey string     // as in a=crypto
	in, out      *srtp.Context
}

func (o *mediaOffice) endpoint(p *Phone, ssrc uint32, seq uint16) *rtpEndpoint {
	e := &rtpEndpoint{t: o.test, next: rtp.Header{Version: 2, SSRC: ssrc, SequenceNumber: seq, Timestamp: 160 * uint32(seq)}}
	var err error
	e.conn, err = net.ListenUDP("udp4", &net.UDPAddr{IP: p.Addr.Addr().AsSlice()})
	e.check(err)
	e.t.Cleanup(func() { _ = e.conn.Close() })
	return e
}

func (e *rtpEndpoint) check(err error) {
	if e.t.Helper(); err != nil {
		e.t.Fatal(err)
	}
}

func (e *rtpEndpoint) context(key []byte, options ...srtp.ContextOption) *srtp.Context {
	c, err := srtp.CreateContext(key[:16], key[16:], srtp.ProtectionProfileAes128CmHmacSha1_80, options...)
	e.check(err)
	return c
}

func (e *rtpEndpoint) rekey(counter uint32, parameters string, options ...srtp.ContextOption) *rtpEndpoint {
	key := []byte(rand.Text() + rand.Text())[:30]
	e.key, e.out = base64.StdEncoding.EncodeToString(key)+parameters, e.context(key, options...)
	e.out.SetROC(e.next.SSRC, counter)
	return e
}

func (e *rtpEndpoint) describe(m *sipmsg.Message) *sipmsg.Message {
	at, media := e.conn.LocalAddr().(*net.UDPAddr), "RTP/AVP 0"
	if e.key != "" {
		media = "RTP/SAVP 0\r\na=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:" + e.key
	}
	m.SetBody("application/sdp", fmt.Appendf(nil, "v=0\r\no=- 1 1 IN IP4 %[1]v\r\ns=-\r\nc=IN IP4 %[1]v\r\nt=0 0\r\nm=audio %d %s\r\na=ssrc:%d cname:x\r\n", at.IP, at.Port, media, e.next.SSRC))
	return m
}

var audioAndKey = regexp.MustCompile(`(?s)c=IN IP4 (\S+).*m=audio (\d+)(?:.*inline:(\S+))?`)

func (e *rtpEndpoint) learn(m *sipmsg.Message) *sipmsg.Message {
	found := audioAndKey.FindStringSubmatch(string(m.Body()))
	if e.to = netip.MustParseAddrPort(found[1] + ":" + found[2]); found[3] != e.peerKey {
		key, err := base64.StdEncoding.DecodeString(found[3])
		e.check(err)
		e.peerKey, e.in = found[3], e.context(key, srtp.SRTPReplayProtection(64))
	}
	return m
}

// reaches sends 50 packets, and checks that the peer gets them in sequence. It returns the
// header of the first.
func (e *rtpEndpoint) reaches(peer *rtpEndpoint) (first rtp.Header) {
	e.t.Helper()
	e.check(peer.conn.SetReadDeadline(time.Now().Add(soak.HangTimeout)))
	for i := range 50 {
		sent := rtp.Packet{Header: e.next, Payload: []byte(rand.Text())}
		e.next.SequenceNumber++
		e.next.Timestamp += 160
		b, err := sent.Marshal()
		if e.check(err); e.out != nil {
			b, err = e.out.EncryptRTP(nil, b, nil)
			e.check(err)
		}
		_, err = e.conn.WriteToUDPAddrPort(b, e.to)
		e.check(err)
		b = make([]byte, 1500)
		n, err := peer.conn.Read(b)
		e.check(err)
		if b = b[:n]; peer.in != nil {
			b, err = peer.in.DecryptRTP(nil, b, nil)
			e.check(err)
		}
		var got rtp.Packet
		if e.check(got.Unmarshal(b)); i == 0 {
			first = got.Header
		}
		if !bytes.Equal(got.Payload, sent.Payload) || got.SSRC != first.SSRC || got.SequenceNumber != first.SequenceNumber+uint16(i) || got.Timestamp != first.Timestamp+160*uint32(i) {
			e.t.Fatalf("packet %d after %+v: got %+v", i, first, got.Header)
		}
		peer.last = got.Header
	}
	return first
}

// continues checks the sound both ways, and that the peer's stream goes on within so many sequence numbers.
func (e *rtpEndpoint) continues(peer *rtpEndpoint, within uint16) {
	e.t.Helper()
	last := peer.last
	if next := e.reaches(peer); next.SSRC != last.SSRC || next.SequenceNumber-last.SequenceNumber-1 >= within || int32(next.Timestamp-last.Timestamp) < 160 {
		e.t.Fatalf("got %+v after %+v", next, last)
	}
	peer.reaches(e)
}

// negotiates completes an INVITE with an offer.
func negotiates(caller *Phone, offerer *rtpEndpoint, invite *sipmsg.Message, callee *Phone, answerer *rtpEndpoint) trunkCall {
	caller.Send(offerer.describe(invite))
	k := trunkCall{sent: invite, got: answerer.learn(callee.Expect(0, "INVITE"))}
	k.answer = answerer.describe(callee.Response(k.got, 200))
	callee.Send(k.answer)
	k.ok = offerer.learn(caller.Expect(200, "INVITE"))
	return k
}

// connect is a call, or with dialog a re-INVITE, from the provider to the first phone.
func (o *mediaOffice) connect(far, near *rtpEndpoint, dialog *trunkCall) trunkCall {
	invite := o.provider.Request("INVITE", "tel:"+mainNumber)
	if dialog != nil {
		invite = o.provider.InDialog("INVITE", dialog.sent, dialog.ok, "Contact: "+o.provider.Contact)
	}
	k := negotiates(o.provider, far, invite, o.first, near)
	o.provider.Send(o.provider.InDialog("ACK", invite, k.ok))
	o.first.Expect(0, "ACK")
	return k
}

// wrap lets an endpoint's sequence numbers wrap as its peer sees them, with most packets lost.
func (o *mediaOffice) wrap(e, peer *rtpEndpoint) {
	for before := uint16(0); peer.last.SequenceNumber >= before; {
		before = peer.last.SequenceNumber
		e.next.SequenceNumber += 450
		e.reaches(peer)
		o.Sleep(time.Second)
	}
}

func TestAProviderWrapsRekeysAndMovesItsMedia(t *testing.T) {
	scenario := func(name string, rest func(t *testing.T, o *mediaOffice, k trunkCall, far, near *rtpEndpoint)) {
		runTrunkMedia(t, name, state.Trunk{SRTP: true}, func(t *testing.T, o *mediaOffice) {
			far, near := o.endpoint(o.provider, 1, 65_000).rekey(0, ""), o.endpoint(o.first, 2, 60_500)
			k := o.connect(far, near, nil)
			o.wrap(far, near)
			o.wrap(near, far)
			rest(t, o, k, far, near)
			k.end(o.provider, o.first)
		})
	}
	scenario("new keys keep the rollover counter, or reset it and have an MKI", func(_ *testing.T, o *mediaOffice, k trunkCall, far, near *rtpEndpoint) {
		o.connect(far.rekey(1, ""), near, &k)
		near.continues(far, 1)
		o.connect(far.rekey(1, ""), near, &k)
		o.replaceRelay()
		near.continues(far, 2049)
		o.connect(far.rekey(0, "|2^31|1:1 WSH=64", srtp.MasterKeyIndicator([]byte{1})), near, &k)
		near.continues(far, 1)
	})
	scenario("an offer names a new endpoint", func(t *testing.T, o *mediaOffice, k trunkCall, far, near *rtpEndpoint) {
		moved := o.endpoint(o.provider, 3, 7).rekey(0, "")
		wantText(t, o.connect(moved, near, &k).ok, "!"+far.peerKey, "o=- 1 2 ")
		moved.last = far.last
		near.continues(moved, 1)
	})
	scenario("an answer names a new endpoint", func(_ *testing.T, o *mediaOffice, k trunkCall, _, near *rtpEndpoint) {
		moved := o.endpoint(o.provider, 3, 7).rekey(0, "")
		again := negotiates(o.first, near, o.first.InDialog("INVITE", k.got, k.answer, "Contact: "+o.first.Contact), o.provider, moved)
		route, _ := again.sent.Value(sipmsg.Route)
		o.first.Send(o.first.InDialog("ACK", again.sent, again.ok, "Route: "+route))
		o.provider.Expect(0, "ACK")
		near.reaches(moved)
		moved.continues(near, 1)
	})
	scenario("the phone steps back while the relay fails", func(_ *testing.T, o *mediaOffice, _ trunkCall, far, near *rtpEndpoint) {
		for range 3 {
			near.continues(far, 1)
			near.next.SequenceNumber -= 20
			o.replaceRelay()
			near.continues(far, 2049)
		}
	})
}

func TestATrunkHearsATransferTargetThatStepsBack(t *testing.T) {
	for name, tt := range map[string]struct{ trunk, phones bool }{"RTP": {}, "SRTP": {trunk: true}, "SRTP of the phones": {phones: true}} {
		runTrunkMedia(t, name, state.Trunk{SRTP: tt.trunk}, func(t *testing.T, o *mediaOffice) {
			far, near, target := o.endpoint(o.provider, 1, 5), o.endpoint(o.first, 2, 32_174), o.endpoint(o.second, 3, 25_819)
			gap := uint16(1)
			if tt.trunk {
				far, gap = far.rekey(0, ""), 2049
			}
			if tt.phones {
				near, target = near.rekey(0, ""), target.rekey(0, "")
			}
			k := negotiates(o.first, near, o.first.Request("INVITE", outside), o.provider, far)
			o.first.Send(o.first.InDialog("ACK", k.sent, k.ok))
			o.provider.Expect(0, "ACK")
			near.reaches(far)
			o.first.Send(o.first.InDialog("REFER", k.sent, k.ok, "Refer-To: <sip:bob@ims.test>"))
			o.second.Send(target.describe(o.second.Response(target.learn(o.second.Expect(0, "INVITE")), 200)))
			offer := far.learn(wantText(t, o.provider.Expect(0, "INVITE"), "!a=ssrc"))
			o.provider.Send(far.describe(o.provider.Response(offer, 200)))
			o.provider.Expect(0, "ACK")
			o.first.Send(o.first.InDialog("BYE", k.sent, k.ok))
			target.continues(far, 1)
			o.Sleep(time.Second)
			o.replaceRelay()
			target.continues(far, gap)
			o.provider.Send(o.provider.InDialog("BYE", k.got, k.answer))
		})
	}
}

func TestATrunkThatRequiresSRTP(t *testing.T) {
	scenario := func(name string, test func(t *testing.T, o *mediaOffice, plain, near *rtpEndpoint)) {
		runTrunkMedia(t, name, state.Trunk{SRTP: true, RequireSRTP: true}, func(t *testing.T, o *mediaOffice) {
			test(t, o, o.endpoint(o.provider, 1, 1), o.endpoint(o.first, 2, 1))
		})
	}
	ends := func(o *mediaOffice) {
		o.provider.Answer(o.provider.Expect(0, "BYE"), 200)
		o.first.Answer(o.first.Expect(0, "BYE"), 200)
	}
	scenario("offers without it are refused, and the call goes on", func(_ *testing.T, o *mediaOffice, plain, near *rtpEndpoint) {
		refused := func(invite *sipmsg.Message) {
			o.provider.Send(invite)
			isRefused(o.provider, invite, 488)
		}
		refused(plain.describe(o.provider.Request("INVITE", "tel:"+mainNumber)))
		far := o.endpoint(o.provider, 1, 1).rekey(0, "")
		k := o.connect(far, near, nil)
		refused(plain.describe(o.provider.InDialog("INVITE", k.sent, k.ok, "Contact: "+o.provider.Contact)))
		refused(withAudio(o.provider.InDialog("INVITE", k.sent, k.ok, "Contact: "+o.provider.Contact), o.provider, "m=image 4002 udptl t38\r\n"))
		far.reaches(near)
		near.reaches(far)
		k.end(o.provider, o.first)
	})
	scenario("an answer without it ends the call", func(t *testing.T, o *mediaOffice, plain, near *rtpEndpoint) {
		k := negotiates(o.first, near, o.first.Request("INVITE", outside), o.provider, plain)
		o.first.Send(o.first.InDialog("ACK", k.sent, wantText(t, k.ok, "m=audio 0 ")))
		o.provider.Expect(0, "ACK")
		ends(o)
	})
	scenario("an answer without it in the ACK of a re-INVITE ends the call", func(t *testing.T, o *mediaOffice, plain, near *rtpEndpoint) {
		k := o.connect(o.endpoint(o.provider, 1, 1).rekey(0, ""), near, nil)
		invite := o.provider.InDialog("INVITE", k.sent, k.ok, "Contact: "+o.provider.Contact)
		invite.SetBody("", nil)
		o.provider.Send(invite)
		o.first.Send(near.describe(o.first.Response(o.first.Expect(0, "INVITE"), 200)))
		o.provider.Send(plain.describe(o.provider.InDialog("ACK", invite, wantText(t, o.provider.Expect(200, "INVITE"), "RTP/SAVP"))))
		wantText(t, o.first.Expect(0, "ACK"), "m=audio 0 ")
		ends(o)
	})
	scenario("an emergency call has sound without it", func(_ *testing.T, o *mediaOffice, plain, near *rtpEndpoint) {
		k := negotiates(o.first, near, o.first.Request("INVITE", "sip:112@ims.test"), o.provider, plain)
		o.first.Send(o.first.InDialog("ACK", k.sent, k.ok))
		o.provider.Expect(0, "ACK")
		plain.in = nil // it has declined our key
		near.reaches(plain)
		plain.reaches(near)
		k.end(o.first, o.provider)
	})
}
