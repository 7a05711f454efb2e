package visitor

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/logging"
	"github.com/pion/webrtc/v4"
	samples "github.com/pion/webrtc/v4/pkg/media"

	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
)

const (
	frameTime = 20 * time.Millisecond
	minSNR    = 10 // dB
)

// media is one PeerConnection. A nil media is that of a call without any.
type media struct {
	pc      *webrtc.PeerConnection
	track   *webrtc.TrackLocalStaticSample
	hz      float64
	closed  chan struct{}
	playing sync.WaitGroup
}

func newMedia(local netip.Addr, hz float64, e *ear) (*media, error) {
	if hz == 0 {
		return nil, nil
	}
	pcmu := webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypePCMU, ClockRate: g711.Rate}
	var codecs webrtc.MediaEngine
	if err := codecs.RegisterCodec(webrtc.RTPCodecParameters{RTPCodecCapability: pcmu}, webrtc.RTPCodecTypeAudio); err != nil {
		return nil, err
	}
	settings := webrtc.SettingEngine{LoggerFactory: &logging.DefaultLoggerFactory{DefaultLogLevel: logging.LogLevelDisabled}}
	settings.SetIncludeLoopbackCandidate(true)
	settings.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	settings.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	settings.SetIPFilter(func(ip net.IP) bool { return ip.Equal(local.AsSlice()) })
	api := webrtc.NewAPI(webrtc.WithMediaEngine(&codecs), webrtc.WithSettingEngine(settings), webrtc.WithInterceptorRegistry(&interceptor.Registry{}))
	m := &media{hz: hz, closed: make(chan struct{})}
	var err error
	if m.track, err = webrtc.NewTrackLocalStaticSample(pcmu, "audio", "visitor"); err != nil {
		return nil, err
	}
	if m.pc, err = api.NewPeerConnection(webrtc.Configuration{BundlePolicy: webrtc.BundlePolicyMaxBundle}); err != nil {
		return nil, err
	}
	m.pc.OnTrack(func(remote *webrtc.TrackRemote, _ *webrtc.RTPReceiver) { e.listen(remote) })
	var offer webrtc.SessionDescription
	if _, err = m.pc.AddTrack(m.track); err == nil {
		offer, err = m.pc.CreateOffer(nil)
	}
	if err == nil {
		err = m.pc.SetLocalDescription(offer)
	}
	if err != nil {
		return nil, errors.Join(err, m.pc.Close())
	}
	return m, nil
}

func (m *media) offer() string {
	if m == nil {
		return ""
	}
	return m.pc.LocalDescription().SDP
}

// start applies the answer and plays the tone.
func (m *media) start(answer string) error {
	if m == nil {
		return nil
	}
	m.playing.Go(m.play)
	return m.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer})
}

func (m *media) close() {
	if m != nil {
		close(m.closed)
		m.playing.Wait()
		_ = m.pc.GracefulClose()
	}
}

func (m *media) play() {
	generator, pcm := tone.NewGenerator(m.hz, 12000), make([]int16, g711.Rate*frameTime/time.Second)
	tick := time.NewTicker(frameTime)
	defer tick.Stop()
	for {
		select {
		case <-m.closed:
			return
		case <-tick.C:
			generator.Fill(pcm)
			_ = m.track.WriteSample(samples.Sample{Data: g711.PCMU.Encode(nil, pcm), Duration: frameTime}) // then no echo is heard
		}
	}
}

func (e *ear) listen(remote *webrtc.TrackRemote) {
	var pcm []int16
	for {
		p, _, err := remote.ReadRTP()
		if err != nil {
			return
		}
		e.packet()
		if pcm = g711.PCMU.Decode(pcm, p.Payload); len(pcm) >= tone.Block {
			if d, ok := tone.Detect(pcm, []float64{e.hz}); ok && d.SNR >= minSNR {
				e.heard.Add(1)
			}
			pcm = pcm[:0]
		}
	}
}
