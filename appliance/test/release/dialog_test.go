//go:build integration || soak

package release

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/icholy/digest"
	"github.com/pion/rtp"

	"bellwether/media/codec/g711"
	"bellwether/media/codec/tone"
	"bellwether/packaging/soak"
)

// scriptedCall is a call that can press keys and wait for a tone, which a built-in phone cannot.
type scriptedCall struct {
	t                      *testing.T
	account                account
	sip                    net.Conn
	rtp                    *net.UDPConn
	remote                 netip.AddrPort // of RTP
	id, target, to, routes string
	cseq                   int
}

// dial registers, and returns when uri has answered.
func (n *node) dial(t *testing.T, a account, uri string) *scriptedCall {
	t.Helper()
	sip, err := net.Dial("udp", n.P().String())
	check(t, err)
	audio, err := net.ListenUDP("udp", &net.UDPAddr{IP: localhost.AsSlice()})
	check(t, err)
	t.Cleanup(func() { check(t, errors.Join(sip.Close(), audio.Close())) })
	c := &scriptedCall{t: t, account: a, sip: sip, rtp: audio, id: rand.Text(), target: "sip:" + n.domain, to: "<" + a.AOR + ">"}
	c.request("REGISTER", "", "")

	c.id, c.target, c.to = rand.Text(), uri, "<"+uri+">"
	answer := c.request("INVITE", "application/sdp", fmt.Sprintf(
		"v=0\r\no=- 1 1 IN IP4 %[1]s\r\ns=-\r\nc=IN IP4 %[1]s\r\nt=0 0\r\nm=audio %d RTP/AVP 0\r\n", localhost, audio.LocalAddr().(*net.UDPAddr).Port))
	media := regexp.MustCompile(`c=IN IP4 (\S+)`).FindStringSubmatch(answer)
	port := regexp.MustCompile(`m=audio (\d+)`).FindStringSubmatch(answer)
	if media == nil || port == nil {
		t.Fatalf("%s answered without audio:\n%s", uri, answer)
	}
	c.remote, err = netip.ParseAddrPort(media[1] + ":" + port[1])
	check(t, err)
	bracketed := regexp.MustCompile(`<[^>]*>`)
	c.to, c.target = header(answer, "To"), strings.Trim(bracketed.FindString(header(answer, "Contact")), "<>")
	for _, route := range bracketed.FindAllString(header(answer, "Record-Route"), -1) {
		c.routes = "Route: " + route + "\r\n" + c.routes
	}
	_, err = sip.Write([]byte(c.message("ACK", "", "")))
	check(t, err)
	return c
}

func (c *scriptedCall) message(method, headers, body string) string {
	return fmt.Sprintf("%[1]s %[2]s SIP/2.0\r\nVia: SIP/2.0/UDP %[3]s;branch=z9hG4bK%s\r\nMax-Forwards: 70\r\nFrom: <%s>;tag=1\r\nTo: %s\r\n"+
		"Call-ID: %s\r\nCSeq: %d %[1]s\r\nContact: <sip:caller@%[3]s>\r\n%[9]sContent-Length: %d\r\n\r\n%s",
		method, c.target, c.sip.LocalAddr(), rand.Text(), c.account.AOR, c.to, c.id, c.cseq, c.routes+headers, len(body), body)
}

// request answers a challenge, and returns the 200.
func (c *scriptedCall) request(method, contentType, body string) string {
	c.t.Helper()
	send := func(headers string) string {
		if c.cseq++; body != "" {
			headers += "Content-Type: " + contentType + "\r\n"
		}
		return exchange(c.t, c.sip, c.message(method, headers, body), c.cseq)
	}
	response := send("")
	if match := regexp.MustCompile(`(Proxy-)?Authenticate: ([^\r]*)`).FindStringSubmatch(response); match != nil {
		challenge, err := digest.ParseChallenge(match[2])
		check(c.t, err)
		credentials, err := digest.Digest(challenge, digest.Options{Method: method, URI: c.target, Username: c.account.User, Password: c.account.Password})
		check(c.t, err)
		response = send(match[1] + "Authorization: " + credentials.String() + "\r\n")
	}
	if !strings.HasPrefix(response, "SIP/2.0 200 ") {
		c.t.Fatalf("%s %s got\n%s", method, c.target, response)
	}
	return response
}

func (c *scriptedCall) press(keys string) {
	c.t.Helper()
	for _, key := range keys {
		c.request("INFO", "application/dtmf-relay", fmt.Sprintf("Signal=%c\r\nDuration=100\r\n", key))
	}
}

// play sends a tone until the end of the test.
func (c *scriptedCall) play(hz float64) {
	var sender sync.WaitGroup
	c.t.Cleanup(sender.Wait)
	sender.Go(func() {
		generator, pcm := tone.NewGenerator(hz, 8000), make([]int16, g711.Rate/50)
		packet := rtp.Packet{Version: 2, SSRC: 1}
		for tick := time.Tick(20 * time.Millisecond); c.t.Context().Err() == nil; <-tick {
			generator.Fill(pcm)
			packet.SequenceNumber++
			packet.Timestamp += uint32(len(pcm))
			packet.Payload = g711.PCMU.Encode(nil, pcm)
			datagram, _ := packet.Marshal()                     // it has no extension or padding
			_, _ = c.rtp.WriteToUDPAddrPort(datagram, c.remote) // the listener misses what fails
		}
	})
}

// hear waits for a tenth of a second of a tone.
func (c *scriptedCall) hear(hz float64) {
	c.t.Helper()
	const rtpHeader = 12
	check(c.t, c.rtp.SetReadDeadline(time.Now().Add(soak.HangTimeout)))
	for buf, heard := make([]byte, 1500), false; !heard; {
		var pcm []int16
		for len(pcm) < g711.Rate/10 {
			size, err := c.rtp.Read(buf)
			if err != nil {
				c.t.Fatalf("%s played no %v Hz: %v", c.to, hz, err)
			}
			pcm = append(pcm, g711.PCMU.Decode(nil, buf[rtpHeader:size])...)
		}
		found, ok := tone.Detect(pcm, []float64{hz})
		heard = ok && found.SNR > 20
	}
}

// header returns the values of a header, separated by commas.
func header(message, name string) string {
	var values []string
	for line := range strings.Lines(message) {
		if value, ok := strings.CutPrefix(line, name+":"); ok {
			values = append(values, strings.TrimSpace(value))
		}
	}
	return strings.Join(values, ", ")
}
