package ivr

import (
	"strings"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/ua"
)

// A caller with a mandatory precondition (RFC 3312) is answered once it has its bearer. Handsets
// name the option only in Supported (TS 24.229 §5.1.3.1). The server reserves nothing, so its own
// segment is always ready.

const precondition = "precondition"

// reversed has each direction of a status line as the other party writes it.
var reversed = map[string]string{"none": "none", "send": "recv", "recv": "send", "sendrecv": "sendrecv"}

// answerQoS returns the attributes that answer the segmented status of the m-line i, and whether
// the offerer still lacks a mandatory resource.
func answerQoS(offer []byte, i int) (attributes []string, unmet bool) {
	current, desired, strength := "none", "", "optional"
	for line := range sdp.Lines(strings.ToLower(string(offer))) {
		switch f := strings.Fields(line); {
		case strings.HasPrefix(line, "m="):
			i--
		case i != -1 || len(f) < 3 || f[len(f)-2] != "local" || reversed[f[len(f)-1]] == "":
		case f[0] == "a=curr:qos":
			current = reversed[f[len(f)-1]]
		case f[0] == "a=des:qos" && f[1] == "mandatory" && strength == "mandatory": // a line for each direction
			desired = "sendrecv"
		case f[0] == "a=des:qos" && strength != "mandatory":
			if desired = reversed[f[len(f)-1]]; f[1] == "mandatory" {
				strength = f[1]
			}
		}
	}
	if desired == "" {
		return nil, false
	}
	attributes = []string{"curr:qos local sendrecv", "curr:qos remote " + current, "des:qos mandatory local sendrecv", "des:qos " + strength + " remote " + desired}
	if unmet = strength == "mandatory" && desired != "none" && !strings.Contains(current, desired); unmet {
		attributes = append(attributes, "conf:qos remote "+desired)
	}
	return attributes, unmet
}

// answerFirst sends the 200 to the first INVITE, or a reliable 183 if the caller lacks its bearer.
func (s *Session) answerFirst(invite *sipmsg.Message) {
	if ua.Supports(invite, precondition) && ua.Supports(invite, "100rel") {
		_, i, _, _ := usable(sdp.Body(invite)) // the answer refuses a bad offer
		if _, unmet := answerQoS(sdp.Body(invite), i); unmet {
			invite.Add(sipmsg.Require, "100rel")
			s.sip.Progress(183)
			return
		}
	}
	s.sip.Answer()
}
