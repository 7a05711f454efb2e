package ua

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua/dialog"
)

// RSeq returns the number of a reliable provisional response (RFC 3262 §7.1); 0 for any other.
func RSeq(m *sipmsg.Message) uint32 {
	value, _ := m.Value(sipmsg.RSeq)
	n, err := strconv.ParseUint(value, 10, 32)
	if err != nil || m.Status() <= 100 || m.Status() >= 200 {
		return 0
	}
	return uint32(n)
}

// rack returns the RAck for a response to an INVITE; m is either.
func rack(rseq uint32, m *sipmsg.Message) string {
	cseq, _ := m.CSeq()
	return fmt.Sprint(rseq, " ", cseq, " INVITE")
}

// maxPRACKs bounds the transactions that the responses of one dialog to one INVITE cause.
const maxPRACKs = 64

// Provisionals is the sequence of the reliable provisional responses in a dialog.
type Provisionals struct{ last, count uint32 }

// Next returns the RAck for the next response of the sequence. It returns "" for any other,
// also one that is retransmitted or out of order (RFC 3262 §4).
func (p *Provisionals) Next(m *sipmsg.Message) string {
	rseq := RSeq(m)
	if rseq == 0 || p.count != 0 && rseq != p.last+1 || p.count == maxPRACKs {
		return ""
	}
	p.last, p.count = rseq, p.count+1
	return rack(rseq, m)
}

// prack acknowledges the next reliable provisional response, and reports whether r is that.
func (s *Session) prack(d *dialog.Dialog, p *Provisionals, r dialog.Response) bool {
	value := p.Next(r.Message)
	if value == "" {
		return false
	}
	m := s.newRequest(d, "PRACK")
	m.Add(sipmsg.RAck, value)
	s.exchange(d, m, 0, func(*sipmsg.Message, dialog.Response) {})
	return true
}

// Progress sends a callee's provisional response, unless the last one waits for its PRACK. It
// is reliable if the caller requires that (RFC 3262 §3). A 183 has the answer, for early media.
func (s *Session) Progress(status int) {
	in := s.incoming
	if in == nil || in.prack.Running() {
		return
	}
	m := s.newResponse(in.Message, status)
	reliable, offered := contains(in.Elements(sipmsg.Require), "100rel"), sdp.Body(in.Message) != nil
	if (offered && status == 183 || !offered && reliable) && !s.describeFirst(m) {
		return
	}
	if reliable {
		if in.rseq++; in.rseq == 1 {
			in.rseq += rand.Uint32N(1 << 30)
		}
		m.Add(sipmsg.Require, "100rel")
		m.Add(sipmsg.RSeq, fmt.Sprint(in.rseq))
		in.prack.retransmit(s.cfg.Transport, t1, transactionTimeout, func() { in.Respond(m) }, func() { s.end(End{NoACK, 504, "no PRACK"}) })
	}
	in.Respond(m)
}

func (s *Session) receivePRACK(r dialog.Request) {
	in := s.incoming
	value, _ := r.Value(sipmsg.RAck)
	if in == nil || !in.prack.Running() || strings.Join(strings.Fields(value), " ") != rack(in.rseq, in.Message) {
		r.Reply(481)
		return
	}
	in.prack.Stop()
	response, remote := r.Response(200, "", ""), descriptionOf(r.Message, r.Source)
	answers := !in.agreed && sdp.Body(in.Message) == nil
	if in.agreed = s.local != nil; in.agreed && !answers && remote.SDP != nil {
		if refusal := s.describe(r, response); refusal != nil {
			response = refusal
		}
	}
	if r.Respond(response); (!answers || s.setAnswer(remote)) && in.answerDue {
		s.Answer()
	}
}
