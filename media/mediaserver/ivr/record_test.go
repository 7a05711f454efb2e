package ivr

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"

	"bellwether/media/codec/g711"
	"bellwether/media/offer"
	"bellwether/media/stream/secure"
)

type memoryRecords struct{ values sync.Map }

func (m *memoryRecords) Put(key string, value []byte, _ func(error)) { m.values.Store(key, value) }
func (m *memoryRecords) Delete(key string)                           { m.values.Delete(key) }

func (m *memoryRecords) Load(string) map[string][]byte {
	all := map[string][]byte{}
	for key, value := range m.values.Range {
		all[key.(string)] = value.([]byte)
	}
	return all
}

// failOver has a server at 192.0.2.2 continue the call.
func (p *phone) failOver(dialogue func(Call)) {
	synctest.Wait()
	p.stop()
	<-p.cause
	p.session = p.endpoint(serverAddr.Addr().Next()).Inherit()[0]
	p.inShard(func() { p.session.Resume(p) })
	go func() { p.cause <- p.session.Run(dialogue) }()
}

// speak sends a second of a tone.
func (p *phone) speak(second int, srtp *secure.Session) {
	n := 50 * second
	for frame := range slices.Chunk(toneIn(g711.PCMU, time.Second), frameSamples) {
		time.Sleep(frameTime)
		packet, _ := (&rtp.Packet{Version: 2, SequenceNumber: uint16(n), Timestamp: uint32(n * frameSamples), Payload: frame}).Marshal()
		p.deliver(srtp.Encrypt(packet, time.Now()), phoneAddr)
		n++
	}
	time.Sleep(pollInterval)
}

func recordInto(seconds chan float64) func(Call) {
	return func(c Call) {
		c.Checkpoint("test", nil)
		if audio := c.Record(time.Minute); c.Context().Err() == nil {
			seconds <- Seconds(len(audio))
		}
	}
}

func TestARecordingOutlastsItsServer(t *testing.T) {
	plain := new(secure.Session)
	for name, tt := range map[string]struct {
		phone func(*phone, sent)
		want  float64
	}{
		"the caller speaks on":           {func(p *phone, r sent) { r.reply(200, description("0")); p.speak(1, plain) }, 2},
		"RTP is faster than the answer":  {func(p *phone, r sent) { p.speak(1, plain); r.reply(200, description("0")) }, 2},
		"the caller refuses":             {func(p *phone, r sent) { r.reply(488, ""); p.has((<-p.requests).Message, "BYE ") }, 1},
		"the caller has hung up":         {func(_ *phone, r sent) { r.reply(481, "") }, 1},
		"the caller is gone":             {func(_ *phone, r sent) { r.reply(408, "") }, 1},
		"the caller's BYE is on its way": {func(p *phone, _ sent) { p.has(p.send("BYE", ""), "200 OK") }, 1},
	} {
		withPhone(t, func(p *phone) {
			seconds := make(chan float64, 1)
			p.connect(recordInto(seconds))
			p.speak(0, plain)
			p.failOver(recordInto(seconds))
			reinvite := <-p.requests
			p.has(reinvite.Message, "INVITE sip:7@10.0.0.7 ", " 2 IN IP4 ", "c=IN IP4 192.0.2.2", "RTP/AVP 0 8 96\r\n")
			tt.phone(p, reinvite)
			if got := <-seconds; got != tt.want {
				t.Errorf("%s: %v s were recorded, want %v", name, got, tt.want)
			}
		})
	}
}

func TestACallerWhoHasHungUpGetsNoRequestFromTheSuccessor(t *testing.T) {
	withPhone(t, func(p *phone) {
		seconds := make(chan float64, 2)
		p.connect(func(c Call) { recordInto(seconds)(c); <-c.Context().Done() })
		p.speak(0, new(secure.Session))
		p.send("BYE", "")
		p.failOver(recordInto(seconds))
		if first, second := <-seconds, <-seconds; first != 1 || second != 1 || len(p.requests) > 0 {
			t.Errorf("%v s and %v s were recorded, with %d requests", first, second, len(p.requests))
		}
	})
}

func TestSRTPGoesOnWithAnotherKeystream(t *testing.T) {
	withPhone(t, func(p *phone) {
		key, srtp, seconds := offer.NewCrypto(), new(secure.Session), make(chan float64, 1)
		body := strings.Replace(description("0", "a=crypto:"+key.String()), "AVP", "SAVP", 1)
		_, _, answer, _ := usable(p.invite(recordInto(seconds), body).Body())
		srtp.SetKeys(key, answer.theirs)
		p.ack("")
		talk := func(second int) (ssrc uint32) {
			p.speak(second, srtp)
			packets, _ := p.listen(frameTime)
			datagram, _ := packets[0].Marshal()
			if silence := bytes.Repeat([]byte{0xff}, frameSamples); bytes.Contains(datagram, silence) || !bytes.HasSuffix(srtp.Decrypt(datagram), silence) {
				t.Errorf("second %d is not encrypted with the answer's key", second)
			}
			return packets[0].SSRC
		}
		first := talk(0)
		p.failOver(recordInto(seconds))
		reinvite := <-p.requests
		p.has(reinvite.Message, "RTP/SAVP", answer.theirs.String())
		if reinvite.reply(200, body); talk(1) == first {
			t.Error("both servers send with one key and SSRC")
		}
		if p.speak(2, new(secure.Session)); <-seconds != 2 {
			t.Error("the recording is not the two encrypted seconds")
		}
	})
}

func TestASuccessorReachesACallerBehindANAT(t *testing.T) {
	withPhone(t, func(p *phone) {
		mapping := netip.MustParseAddrPort("198.51.100.1:6000")
		p.source = mapping.Addr()
		p.connect(wait)
		p.failOver(wait)
		(<-p.requests).reply(200, description("0"))
		p.rtp(netip.MustParseAddrPort("203.0.113.9:5000"), rtp.Header{}, make([]byte, frameSamples))
		p.rtp(mapping, rtp.Header{}, make([]byte, frameSamples))
		if _, to := p.listen(time.Second); to != mapping {
			t.Errorf("audio goes to %v", to)
		}
	})
}

func TestASuccessorsRTPNumbersStepForward(t *testing.T) {
	withPhone(t, func(p *phone) {
		p.connect(wait)
		before, _ := p.listen(30 * time.Second)
		p.failOver(wait)
		(<-p.requests).reply(200, description("0"))
		after, _ := p.listen(frameTime)
		last, first := before[len(before)-1], after[0]
		if step := first.SequenceNumber - last.SequenceNumber; step == 0 || step > 200 || first.Timestamp-last.Timestamp > 200*frameSamples {
			t.Errorf("%v follows %v", first.Header, last.Header)
		}
	})
}

func TestASuccessorWaitsForATransferInProgress(t *testing.T) {
	withPhone(t, func(p *phone) {
		const target = "sip:1001@example.org"
		p.connect(func(c Call) { _ = c.Transfer(Referral{Target: target}) })
		(<-p.requests).reply(202, "")
		result := make(chan error, 1)
		p.failOver(func(c Call) { result <- c.Transfer(Referral{Target: target}); wait(c) })
		(<-p.requests).reply(200, description("0"))
		p.has((<-p.requests).Message, "ACK ")
		p.send("NOTIFY", "SIP/2.0 486 Busy\r\n", "Event: refer", "Content-Type: message/sipfrag")
		if got := fmt.Sprint(<-result); got != "the target answered 486" || len(p.requests) > 0 {
			t.Errorf("%s, with %d more requests", got, len(p.requests))
		}
	})
}

func FuzzInherit(f *testing.F) {
	f.Add([]byte{0xa0}, "160", []byte(description("0")))
	f.Add([]byte{0xa0}, "9223372036854775807", []byte("audio"))
	f.Fuzz(func(t *testing.T, call []byte, offset string, value []byte) {
		e := Endpoint{Context: context.Background(), Records: &memoryRecords{}, Log: slog.New(slog.DiscardHandler)}
		e.Records.Put("call/a", call, nil)
		e.Records.Put("call/a."+offset, value, nil)
		for _, s := range e.Inherit() {
			n := newNegotiation(serverAddr, s.configure)
			n.restore(descriptions{Local: value, Remote: value})
			if _, err := n.Offer(); err != nil || len(s.Inherited()) > maxRecorded {
				t.Errorf("%d samples, %v", len(s.Inherited()), err)
			}
		}
	})
}
