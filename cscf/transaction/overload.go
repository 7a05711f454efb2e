package transaction

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

const (
	// lossValid is how long a client is to send less, in milliseconds (RFC 7339
	// §4.3 has the same default).
	lossValid = 500
	// A 503 asks to come again after retryLeast to retryMost seconds, so that not
	// everybody comes at once.
	retryLeast, retryMost = 5, 15
)

// control writes into the Via of a request from the wire by how much its client
// is to send less, if it offers overload control by loss (RFC 7339 §4). All
// responses repeat the Via; of a late one the client knows by oc-seq that it is
// out of date. What else the client wrote there is removed.
func (l *Layer) control(m *sipmsg.Message, via sipmsg.Via) sipmsg.Via {
	loss := l.cfg.Loss != nil && offersLoss(via.Params)
	without := via.WithoutOverload()
	if without == via {
		return via
	}
	via = without
	if loss {
		percent, valid, now := l.cfg.Loss(), 0, l.env.Now()
		if percent > 0 {
			valid = lossValid
		}
		via.Params += sipmsg.Params(fmt.Sprintf(`;oc=%d;oc-algo="loss";oc-validity=%d;oc-seq=%d.%05d`,
			percent, valid, now.Unix(), now.Nanosecond()/int(10*time.Microsecond)))
	}
	m.ReplaceTop(sipmsg.ViaHeader, via.String())
	return via
}

// offersLoss reports whether the parameters of a Via offer the algorithm loss: "oc"
// without a value, "oc-algo" with a quoted list, each once, and no answer beside them.
func offersLoss(params sipmsg.Params) bool {
	oc, algorithms := 0, 0
	for name, value := range params.All() {
		switch strings.ToLower(name) {
		case "oc":
			if oc++; value != "" {
				return false
			}
		case "oc-algo":
			if algorithms++; !hasLoss(value) {
				return false
			}
		case "oc-validity", "oc-seq":
			return false
		}
	}
	return oc == 1 && algorithms == 1
}

// hasLoss reports whether a quoted list of algorithms has that one, and is well
// formed.
func hasLoss(quoted string) bool {
	list, begins := strings.CutPrefix(quoted, `"`)
	list, ends := strings.CutSuffix(list, `"`)
	algorithms := strings.Split(list, ",")
	for i, a := range algorithms {
		algorithms[i] = strings.ToLower(strings.TrimSpace(a))
		if algorithms[i] == "" || strings.Trim(algorithms[i], "abcdefghijklmnopqrstuvwxyz0123456789") != "" {
			return false
		}
	}
	return begins && ends && slices.Contains(algorithms, "loss")
}

// crowded reports whether a REGISTER is to wait until others have ended.
func (l *Layer) crowded(m *sipmsg.Message, from Peer) bool {
	b := l.cfg.Registering
	return b != nil && b.used.Load() >= b.limit/8 && l.cfg.Newcomer != nil && l.cfg.Newcomer(m, from)
}

// refuse answers a request without state that there is no room for. A client that
// offers overload control is told there how much less to send; any other one when
// to come again. Each repeat gets the same answer.
func (l *Layer) refuse(m *sipmsg.Message, via sipmsg.Via, from Peer) {
	l.answered(from, 503)
	tag := l.digest(forTag, m, via, 0)
	resp := m.Response(503, "", tag)
	if !via.Params.Has("oc") {
		resp.Set(sipmsg.RetryAfter, strconv.Itoa(retryLeast+int(tag[0])%(retryMost-retryLeast+1)))
	}
	l.env.Send(responsePeer(via, from), resp.Bytes())
}

// Refuse answers a request from the wire that came to no layer, since there is no
// room for it. What needs no answer, or is repeated until it has one, is forgotten.
// It may be called from any goroutine if env may.
func Refuse(cfg Config, env Env, m *sipmsg.Message, from Peer) {
	via, ok := m.TopVia()
	if method := m.Method(); !ok || !m.IsRequest() || method == "ACK" || method == "CANCEL" {
		return
	}
	l := &Layer{cfg: cfg, env: env}
	l.refuse(m, l.control(m, stamp(m, via, from)), from)
}
