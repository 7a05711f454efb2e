// Package visitor is a built-in visitor of a web page: it places a web call with
// pion's WebRTC, sends a tone, and listens.
//
// It speaks PCMU over the WebSocket protocol of docs/webcall.md. It does not resume a
// call whose connection is lost.
package visitor

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media"

	"bellwether/media/g711"
	"bellwether/media/tone"
	"bellwether/media/webcall/protocol"
)

const (
	frameTime = 20 * time.Millisecond
	minSNR    = 10 // dB
)

// ErrSilent means that the call was answered and the tone did not come back.
var ErrSilent = errors.New("the echo of the tone was not heard")

// Visitor is the page's side of a call.
type Visitor struct {
	URL   string     // ws://HOST:PORT/ws of a balancer or a proxy
	Local netip.Addr // for media
	Group string
	From  string
	Hz    float64 // of the tone
}

// page is the connection to a proxy.
type page struct {
	ws   *websocket.Conn
	call string
	seq  uint32
}

func (p *page) send(ctx context.Context, m protocol.Message) error {
	p.seq++
	m.Seq, m.Call = p.seq, p.call
	return p.ws.Write(ctx, websocket.MessageText, m.Append(nil))
}

func (p *page) receive(ctx context.Context) (protocol.Message, error) {
	_, b, err := p.ws.Read(ctx)
	if err != nil {
		return protocol.Message{}, fmt.Errorf("read from the proxy: %w", err)
	}
	m, err := protocol.Parse(b)
	switch m.Type {
	case protocol.Reject, protocol.Busy, protocol.EndCall, protocol.Error:
		err = fmt.Errorf("the proxy sent %s %d %s", m.Type, m.Code, m.Reason)
	}
	return m, err
}

// CallEcho calls an agent that returns the audio. Once the tone has come back it
// talks for a while, or until hangUp is closed.
func (v Visitor) CallEcho(ctx context.Context, hangUp <-chan struct{}, talk time.Duration) error {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	heard := make(chan struct{})
	pc, track, err := v.peerConnection(heard)
	if err != nil {
		return fmt.Errorf("set up WebRTC: %w", err)
	}
	defer func() { _ = pc.GracefulClose() }()
	p, ok, err := v.dial(ctx, pc.LocalDescription().SDP)
	if err != nil {
		return err
	}
	defer func() { _ = p.ws.CloseNow() }()
	if err := errors.Join(
		pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: ok.SDP}),
		p.send(ctx, protocol.Message{Type: protocol.ACK}),
	); err != nil {
		return fmt.Errorf("confirm the call: %w", err)
	}
	wg.Go(func() { v.play(ctx, track) })
	ended := make(chan error, 1)
	wg.Go(func() {
		var err error
		for err == nil {
			_, err = p.receive(context.WithoutCancel(ctx)) // until the connection is closed
		}
		ended <- err
	})
	select {
	case <-heard:
		select {
		case <-time.After(talk):
		case <-hangUp:
		case err := <-ended:
			return err
		}
	case <-ctx.Done():
		err = ErrSilent
	case err := <-ended:
		return err
	}
	return errors.Join(err, p.send(context.WithoutCancel(ctx), protocol.Message{Type: protocol.EndCall, Code: 200}))
}

// dial sends the WebCall, follows a Redirect, and waits for the OK.
func (v Visitor) dial(ctx context.Context, sdp string) (*page, protocol.Message, error) {
	request := protocol.Message{Type: protocol.WebCall, Group: v.Group, From: v.From, Audio: true, SDP: sdp}
	for uri, call := v.URL, rand.Text(); ; {
		ws, _, err := websocket.Dial(ctx, uri, nil)
		if err != nil {
			return nil, protocol.Message{}, fmt.Errorf("connect to %s: %w", uri, err)
		}
		p := &page{ws: ws, call: call}
		var m protocol.Message
		for err = p.send(ctx, request); err == nil && m.Type != protocol.OK && m.Type != protocol.Redirect; {
			m, err = p.receive(ctx)
		}
		if err == nil && m.Type == protocol.OK {
			return p, m, nil
		}
		_ = ws.CloseNow()
		if err == nil && request.Ticket != "" {
			err = errors.New("the proxy sent another Redirect")
		}
		if err != nil {
			return nil, m, err
		}
		uri, request.Ticket = m.URI, m.Ticket
	}
}

// peerConnection returns a connection with its offer set. heard is closed when the
// visitor's tone arrives.
func (v Visitor) peerConnection(heard chan struct{}) (*webrtc.PeerConnection, *webrtc.TrackLocalStaticSample, error) {
	pcmu := webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypePCMU, ClockRate: g711.Rate}
	var codecs webrtc.MediaEngine
	if err := codecs.RegisterCodec(webrtc.RTPCodecParameters{RTPCodecCapability: pcmu}, webrtc.RTPCodecTypeAudio); err != nil {
		return nil, nil, err
	}
	var settings webrtc.SettingEngine
	settings.SetIncludeLoopbackCandidate(true)
	settings.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	settings.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	settings.SetIPFilter(func(ip net.IP) bool { return ip.Equal(v.Local.AsSlice()) })
	api := webrtc.NewAPI(webrtc.WithMediaEngine(&codecs), webrtc.WithSettingEngine(settings), webrtc.WithInterceptorRegistry(&interceptor.Registry{}))
	track, err := webrtc.NewTrackLocalStaticSample(pcmu, "audio", "visitor")
	if err != nil {
		return nil, nil, err
	}
	pc, err := api.NewPeerConnection(webrtc.Configuration{BundlePolicy: webrtc.BundlePolicyMaxBundle})
	if err != nil {
		return nil, nil, err
	}
	hear := sync.OnceFunc(func() { close(heard) })
	pc.OnTrack(func(remote *webrtc.TrackRemote, _ *webrtc.RTPReceiver) { v.listen(remote, hear) })
	var offer webrtc.SessionDescription
	if _, err = pc.AddTrack(track); err == nil {
		offer, err = pc.CreateOffer(nil)
	}
	if err == nil {
		err = pc.SetLocalDescription(offer)
	}
	if err != nil {
		return nil, nil, errors.Join(err, pc.Close())
	}
	return pc, track, nil
}

func (v Visitor) play(ctx context.Context, track *webrtc.TrackLocalStaticSample) {
	generator, pcm := tone.NewGenerator(v.Hz, 12000), make([]int16, g711.Rate*frameTime/time.Second)
	tick := time.NewTicker(frameTime)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			generator.Fill(pcm)
			_ = track.WriteSample(media.Sample{Data: g711.PCMU.Encode(nil, pcm), Duration: frameTime}) // then no echo is heard
		}
	}
}

func (v Visitor) listen(remote *webrtc.TrackRemote, hear func()) {
	var pcm []int16
	for {
		p, _, err := remote.ReadRTP()
		if err != nil {
			return
		}
		if pcm = g711.PCMU.Decode(pcm, p.Payload); len(pcm) >= 2*tone.Block {
			if d, ok := tone.Detect(pcm, []float64{v.Hz}); ok && d.SNR >= minSNR {
				hear()
			}
			pcm = pcm[:0]
		}
	}
}
