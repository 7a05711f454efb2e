package bridge

import (
	"net"
	"net/netip"
	"sync"
	"testing"

	"github.com/pion/rtp"
	pion "github.com/pion/webrtc/v4"

	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/webrtc"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// toneFrames returns a source of frames of 20 ms.
func toneFrames(law g711.Law, hz float64) func() []byte {
	g, pcm := tone.NewGenerator(hz, 10000), make([]int16, 160)
	return func() []byte {
		g.Fill(pcm)
		return law.Encode(nil, pcm)
	}
}

// toneOf returns the tone that pcm clearly holds, or 0.
func toneOf(pcm []int16) float64 {
	if d, ok := tone.Detect(pcm, []float64{440, 1000}); ok && d.SNR > 20 {
		return d.Hz
	}
	return 0
}

// listenBoth returns a listener whose port number also accepts TCP.
func listenBoth(t *testing.T) *webrtc.Listener {
	for attempt := 0; ; attempt++ {
		tcp, err := net.Listen("tcp4", "127.0.0.1:0")
		must(t, err)
		l, err := webrtc.Listen(webrtc.Config{Loops: newLoops(t), Addr: netip.MustParseAddrPort(tcp.Addr().String()), TCP: true})
		if err != nil && attempt < 10 {
			must(t, tcp.Close())
			continue
		}
		must(t, err)
		var wg sync.WaitGroup
		wg.Go(func() {
			for conn, err := tcp.Accept(); err == nil; conn, err = tcp.Accept() {
				wg.Go(func() { l.ServeTCP(conn) })
			}
		})
		t.Cleanup(func() {
			must(t, tcp.Close())
			wg.Wait()
		})
		return l
	}
}

func TestPeerConnectionTalksToAPhone(t *testing.T) {
	for _, network := range []pion.NetworkType{pion.NetworkTypeUDP4, pion.NetworkTypeTCP4} {
		t.Run(network.String(), func(t *testing.T) {
			c := newCallOn(t, listenBoth(t))
			var settings pion.SettingEngine
			settings.SetNetworkTypes([]pion.NetworkType{network})
			settings.SetIncludeLoopbackCandidate(true)
			settings.SetIPFilter(net.IP.IsLoopback)
			settings.SetICEMulticastDNSMode(1) // disabled
			pc, err := pion.NewAPI(pion.WithSettingEngine(settings)).NewPeerConnection(pion.Configuration{})
			must(t, err)
			defer func() { must(t, pc.GracefulClose()) }()
			microphone, err := pion.NewTrackLocalStaticRTP(pion.RTPCodecCapability{MimeType: pion.MimeTypePCMU}, "a", "s")
			must(t, err)
			_, err = pc.AddTrack(microphone)
			must(t, err)
			_, err = pc.AddTransceiverFromKind(pion.RTPCodecTypeVideo)
			must(t, err)
			tracks := make(chan *pion.TrackRemote, 2)
			pc.OnTrack(func(track *pion.TrackRemote, _ *pion.RTPReceiver) { tracks <- track })
			negotiate := func(tell bool) {
				o, err := pc.CreateOffer(nil)
				must(t, err)
				must(t, pc.SetLocalDescription(o))
				if tell {
					c.setPage(Page{SDP: o.SDP, Audio: true, Video: true})
				}
				must(t, pc.SetRemoteDescription(pion.SessionDescription{Type: pion.SDPTypeAnswer, SDP: c.PageAnswer()}))
			}

			negotiate(true)
			eventually.True(t, soak.HangTimeout, "the page is connected while the phone rings", func() bool {
				return c.ready() && pc.ConnectionState() == pion.PeerConnectionStateConnected
			})
			p := c.dial("0", vp8)
			negotiate(false)
			c.Talk()
			c.Establish(false)

			var seq uint16
			up, down := toneFrames(g711.PCMU, 440), toneFrames(g711.PCMU, 1000)
			var atPhone, atPage []int16
			for range 10 {
				seq++
				header := rtp.Header{Version: 2, SequenceNumber: seq, Timestamp: 160 * uint32(seq)}
				must(t, microphone.WriteRTP(&rtp.Packet{Header: header, Payload: up()}))
				atPhone = g711.PCMU.Decode(atPhone, receive(t, p.rtp[audio]).Payload)
			}
			equal(t, "tone at the phone", toneOf(atPhone), 440)

			play := func() {
				seq++
				send(p.rtp[audio], 1, 0, seq, 160*uint32(seq), down()...)
			}
			eventually.True(t, soak.HangTimeout, "the page has an audio track", func() bool { play(); return len(tracks) > 0 })
			speaker := <-tracks
			for range 10 {
				play()
				got, _, err := speaker.ReadRTP()
				must(t, err)
				atPage = g711.PCMU.Decode(atPage, got.Payload)
			}
			equal(t, "tone at the page", toneOf(atPage), 1000)

			eventually.True(t, soak.HangTimeout, "the page has a video track", func() bool {
				seq++
				send(p.rtp[video], 2, 96, seq, 3000*uint32(seq), 0x10, 0, 0, 0)
				return len(tracks) > 0
			})
			equal(t, "video", (<-tracks).Codec().MimeType, pion.MimeTypeVP8)
		})
	}
}
