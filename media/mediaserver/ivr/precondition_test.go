package ivr

import (
	"regexp"
	"testing"
	"time"

	"bellwether/cscf/sipmsg"
)

const (
	requiresPreconditions = "Require: precondition\r\nSupported: 100rel"
	supportsPreconditions = "Supported: 100rel, precondition"
)

func withBearer(current string) string {
	return description("0", "a=curr:qos local "+current, "a=curr:qos remote none", "a=des:qos mandatory local sendrecv", "a=des:qos optional remote sendrecv")
}

// awaitsBearer calls without a bearer, and acknowledges the 183 with a body.
func (p *phone) awaitsBearer(dialogue func(Call), body string) {
	progress := p.invite(dialogue, withBearer("none"), requiresPreconditions)
	p.has(progress, " 183 ", "Require: precondition", "Require: 100rel", "a=curr:qos local sendrecv", "a=curr:qos remote none",
		"a=des:qos mandatory remote sendrecv", "a=conf:qos remote sendrecv")
	rseq, _ := progress.Value(sipmsg.RSeq)
	p.has(p.send("PRACK", body, "RAck: "+rseq+" 1 INVITE"), "200 OK")
}

func TestACallerMayRequirePreconditions(t *testing.T) {
	for name, test := range map[string]func(*phone){
		"with its bearer, it is answered at once": func(p *phone) {
			p.has(p.invite(wait, withBearer("sendrecv"), requiresPreconditions), "200 OK", "a=curr:qos remote sendrecv")
		},
		"so is one that supports them, and states none": func(p *phone) {
			p.has(p.invite(wait, description("0"), supportsPreconditions), "200 OK")
		},
		"and one that could not acknowledge a 183": func(p *phone) {
			p.has(p.invite(wait, withBearer("none"), "Supported: precondition"), "200 OK")
		},
		"a handset supports them, and is inactive until it has its bearer": func(p *phone) {
			progress := p.invite(wait, withBearer("none")+"\r\na=inactive", supportsPreconditions)
			p.has(progress, " 183 ", "Require: precondition", "a=conf:qos remote sendrecv", "a=inactive")
			rseq, _ := progress.Value(sipmsg.RSeq)
			p.has(p.send("PRACK", "", "RAck: "+rseq+" 1 INVITE"), "200 OK")
			p.has(p.send("UPDATE", withBearer("sendrecv")), "200 OK", "a=curr:qos remote sendrecv")
			p.has(<-p.responses, "200 OK", "1 INVITE")
			p.cseq = 1
			p.ack("")
			if packets, _ := p.listen(time.Second); len(packets) == 0 {
				p.Error("the call is silent")
			}
		},
		"the dialogue waits for the UPDATE and the ACK": func(p *phone) {
			p.awaitsBearer(wait, "")
			p.has(p.send("UPDATE", withBearer("send")), "200 OK", "a=curr:qos remote recv\r")
			if packets, _ := p.listen(5 * time.Second); len(packets)+len(p.responses) > 0 {
				p.Error("the call has begun without a bearer")
			}
			p.has(p.send("UPDATE", withBearer("sendrecv")), "200 OK", "a=curr:qos remote sendrecv")
			p.has(<-p.responses, "200 OK", "1 INVITE")
			p.cseq = 1
			p.ack("")
			if packets, _ := p.listen(time.Second); len(packets) == 0 {
				p.Error("the call is silent")
			}
		},
		"the PRACK may report the bearer": func(p *phone) {
			p.awaitsBearer(wait, withBearer("sendrecv"))
			p.has(<-p.responses, "200 OK", "1 INVITE")
		},
		"a bearer that never comes ends the call": func(p *phone) {
			p.awaitsBearer(func(Call) { p.Error("the dialogue ran") }, "")
			p.has(<-p.responses, " 480 ")
		},
	} {
		t.Run(name, func(t *testing.T) { withPhone(t, test) })
	}
}

func FuzzAnswerQoS(f *testing.F) {
	f.Add(withBearer("none"))
	own := regexp.MustCompile(`^(curr:qos|conf:qos|des:qos (mandatory|optional)) (local|remote) (none|send|recv|sendrecv)$`)
	f.Fuzz(func(t *testing.T, offer string) {
		attributes, _ := answerQoS([]byte(offer), 0)
		for _, a := range attributes {
			if !own.MatchString(a) {
				t.Errorf("the answer has %q", a)
			}
		}
	})
}
