//go:build integration || soak

package calls

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"

	"bellwether/cscf/sipmsg"
	"bellwether/media/codec"
	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/media/stream"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const (
	phoneHz, farHz, targetHz = 440, 640, 1600
	beepHz                   = 1000 // the media server's

	frame = 160 // samples
)

// audio is a phone's one stream.
type audio struct {
	socket  *net.UDPConn
	key     []byte
	version int
	pt      int
	encoder codec.Encoder
	decoder codec.Decoder
	remote  netip.AddrPort // zero: nothing is sent
	in, out *srtp.Context
	voice   *tone.Generator
	heard   []int16
	unheard int    // packets sent since one was received
	waits   bool   // for a packet, before it sends any
	pressed byte   // the key to send
	keys    string // received as events
}

type body struct{ contentType, text string }

func newContext(key []byte) (*srtp.Context, error) {
	return srtp.CreateContext(key[:16], key[16:], srtp.ProtectionProfileAes128CmHmacSha1_80)
}

func (p *phone) profile() string {
	if p.srtp {
		return "RTP/SAVP"
	}
	return "RTP/AVP"
}

// describe returns an offer or an answer.
func (p *phone) describe(direction string) body {
	p.version++
	text := fmt.Sprintf("v=0\r\no=- 1 %d IN IP4 %s\r\ns=-\r\nc=IN IP4 %[2]s\r\nt=0 0\r\nm=audio %d %s %d\r\na=%s\r\n",
		p.version, p.addr.Addr(), p.socket.LocalAddr().(*net.UDPAddr).Port, p.profile(), p.pt, direction)
	if p.codec == "opus" {
		text += fmt.Sprintf("a=rtpmap:%d opus/48000/2\r\n", p.pt)
	}
	if p.events {
		text = strings.Replace(text, "AVP 0", "AVP 0 101", 1) + "a=rtpmap:101 telephone-event/8000\r\n"
	}
	if p.srtp {
		text += "a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:" + base64.StdEncoding.EncodeToString(p.key) + "\r\n"
	}
	if !p.multipart {
		return body{"application/sdp", text}
	}
	return body{"multipart/mixed;boundary=part", "--part\r\nContent-Type: application/isup\r\nContent-Disposition: signal;handling=optional\r\n\r\n\x01\x00\x49\r\n" +
		"--part\r\nContent-Type: application/sdp\r\n\r\n" + text + "\r\n--part--\r\n"}
}

var (
	connectionLine = regexp.MustCompile(`c=IN IP4 (\S+)`)
	audioLine      = regexp.MustCompile(`m=audio ([1-9]\d*) (\S+)((?: \d+)+)\s`)
	cryptoLine     = regexp.MustCompile(`a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:([\w+/]{40})\s`)
)

// apply takes the other side's description, and returns the direction of an answer.
func (p *phone) apply(m *sipmsg.Message) (direction string, err error) {
	text := string(m.Body())
	connection, media, crypto := connectionLine.FindStringSubmatch(text), audioLine.FindStringSubmatch(text), cryptoLine.FindStringSubmatch(text)
	if connection == nil || media == nil || media[2] != p.profile() || p.srtp && crypto == nil || !p.findsCodec(text, media[3]) {
		return "", errors.New("the description has no " + p.codecName() + " over " + p.profile())
	}
	if p.srtp {
		key, _ := base64.StdEncoding.DecodeString(crypto[1]) // as the pattern has checked
		if p.in, err = newContext(key); err != nil {
			return "", err
		}
	}
	if p.remote = (netip.AddrPort{}); strings.Contains(text, "a=sendonly") || strings.Contains(text, "a=inactive") {
		return "recvonly", nil
	}
	p.remote, err = netip.ParseAddrPort(connection[1] + ":" + media[1])
	return "sendrecv", err
}

func (p *phone) speak() {
	header, pcm := rtp.Header{Version: 2, SSRC: rand.Uint32()}, make([]int16, frame)
	for tick := time.Tick(20 * time.Millisecond); p.t.Context().Err() == nil; <-tick {
		header.SequenceNumber++
		if header.Timestamp += frame; p.codec == "opus" {
			header.Timestamp += 5 * frame
		}
		p.locked(func() {
			if p.voice.Fill(pcm); p.pauses && header.SequenceNumber%25 >= 15 {
				clear(pcm)
			}
			header.PayloadType = uint8(p.pt)
			payload, _ := p.encoder.Encode(nil, pcm) // else the tone is not heard
			packet, err := p.withKey(&rtp.Packet{Header: header, Payload: payload}).Marshal()
			if err == nil && p.srtp {
				packet, err = p.out.EncryptRTP(nil, packet, nil)
			}
			if p.unheard++; err == nil && p.remote.IsValid() && !p.waits {
				_, _ = p.socket.WriteToUDPAddrPort(packet, p.remote) // else the tone is not heard
			}
		})
	}
}

func (p *phone) receiveRTP(data []byte, _ netip.AddrPort) {
	if p.unheard, p.waits = 0, false; p.srtp && p.in == nil {
		return
	}
	if p.srtp {
		data, _ = p.in.DecryptRTP(nil, data, nil) // nil is no packet
	}
	if packet := new(rtp.Packet); packet.Unmarshal(data) == nil && int(packet.PayloadType) == p.pt {
		p.heard, _ = p.decoder.Decode(p.heard, packet.Payload) // else the tone is not heard
	} else if packet.PayloadType == eventsPT && packet.Marker {
		p.keys += string(stream.Digits[packet.Payload[0]])
	}
}

func hasTone(pcm []int16, hz float64) bool {
	const length = g711.Rate / 10
	for block := range slices.Chunk(pcm[:len(pcm)/length*length], length) {
		if found, ok := tone.Detect(block, []float64{hz}); ok && found.SNR > 20 {
			return true
		}
	}
	return false
}

func (p *phone) play(hz float64) { p.locked(func() { p.voice = tone.NewGenerator(hz, 8000) }) }

// until waits for a condition on the phone's state.
func (p *phone) until(what string, holds func() bool) {
	p.t.Helper()
	eventually.True(p.t, soak.HangTimeout, p.user+" "+what, func() (ok bool) {
		p.locked(func() { ok = holds() })
		return ok
	})
}

// hears waits for a tone in the audio that arrives from now on.
func (p *phone) hears(hz float64) {
	p.t.Helper()
	p.locked(func() { p.heard = nil })
	p.until(fmt.Sprint("hears ", hz, " Hz"), func() bool { return hasTone(p.heard, hz) })
}

func (p *phone) hearsNothing() {
	p.t.Helper()
	p.until("gets no more RTP", func() bool { return p.unheard > 10 })
}

// speakAfterBeep leaves a message. A mailbox also sends RTP while it records.
func (p *phone) speakAfterBeep(d *dialog) {
	p.t.Helper()
	p.until("hears the beep", func() bool { return hasTone(p.heard, beepHz) })
	p.locked(func() { p.heard = nil })
	p.until("has spoken", func() bool { return len(p.heard) > 3*g711.Rate/2 })
	p.hangUp(d)
}
