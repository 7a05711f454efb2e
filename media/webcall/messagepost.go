package webcall

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"

	"bellwether/cscf/role"
)

const (
	// maxMessageBody has room for the longest message with each character escaped as a surrogate pair.
	maxMessageBody = 72 << 10
	// messageTimeout bounds the reply to a message, over all proxies that are tried.
	messageTimeout = 8 * time.Second
	// maxForwarded is how many messages of a port wait for proxies. Each occupies a call of a link.
	maxForwarded = 16
)

var errNotConfirmed = &refusal{503, "no proxy has confirmed the message", 2}

func notKept(cause error) *refusal {
	return &refusal{503, "the message cannot be kept: " + cause.Error(), 30}
}

// messageReply is a proxy's refusal of a message, or zero once that is kept.
type messageReply struct {
	Code   int    `json:"code,omitempty"`
	Reason string `json:"reason,omitempty"`
	Retry  uint32 `json:"retry,omitempty"`
}

func replyOf(r *refusal) messageReply { return messageReply{r.code, r.reason, r.retry} }

// routeMessages adds POST /message. The listener bounds the time that a body may take.
func (s site) routeMessages(mux *http.ServeMux) {
	forwarded := semaphore.NewWeighted(maxForwarded)
	// As with a WebCall, a foreign page is refused where it can read why.
	allow := func(w http.ResponseWriter) {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Access-Control-Allow-Headers", "Content-Type")
		w.Header().Set("Access-Control-Expose-Headers", "Retry-After")
	}
	mux.HandleFunc("OPTIONS /message", func(w http.ResponseWriter, _ *http.Request) {
		allow(w)
		w.WriteHeader(http.StatusNoContent)
	})
	mux.HandleFunc("POST /message", func(w http.ResponseWriter, r *http.Request) {
		allow(w)
		m, no := s.readMessage(w, r)
		if no == nil {
			no = s.forwardMessage(r.Context(), forwarded, m)
		}
		if no == nil {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		refusalLog.Do(func() { s.log.Warn("a visitor's message is refused", "code", no.code, "reason", no.reason) })
		if no.retry > 0 {
			w.Header().Set("Retry-After", fmt.Sprint(no.retry))
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(no.code)
		_ = json.NewEncoder(w).Encode(map[string]string{"error": no.reason}) // the visitor has left
	})
}

func (s site) readMessage(w http.ResponseWriter, r *http.Request) (admittedMessage, *refusal) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxMessageBody))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return admittedMessage{}, refuse(413, "the body has more than %d kB", maxMessageBody>>10)
	} else if err != nil {
		return admittedMessage{}, refuse(400, "the body did not arrive whole within %v", handshakeTimeout)
	}
	from := &conn{address: s.visitor(r)}
	if origin := r.Header.Get("Origin"); !s.cfg().allowedOrigin(origin, r.Host) {
		from.foreign = origin
	}
	return s.cfg().admitMessage(s.state(), from, body)
}

// forwardMessage tries the proxies in turn. Every port begins with the same one for a visitor, so
// that one knows the retries and counts the limits.
func (s site) forwardMessage(ctx context.Context, forwarded *semaphore.Weighted, m admittedMessage) *refusal {
	ctx, cancel := context.WithTimeout(ctx, messageTimeout)
	defer cancel()
	proxies, no := slices.Sorted(maps.Values(open(s.state()))), errNotConfirmed
	if len(proxies) == 0 {
		return errNoProxy
	}
	if forwarded.Acquire(ctx, 1) != nil {
		return no
	}
	defer forwarded.Release(1)
	first := crc32.ChecksumIEEE([]byte(m.Visitor)) % uint32(len(proxies))
	for _, id := range slices.Concat(proxies[first:], proxies[:first]) {
		attempt, cancel := context.WithTimeout(ctx, storeWait)
		reply, err := role.Ask(attempt, s.query.To(id), LeaveQuery, m)
		if cancel(); err == nil && reply.Code == 0 {
			return nil
		} else if err == nil {
			no = &refusal{reply.Code, reply.Reason, reply.Retry}
		}
		if no.code != 503 || ctx.Err() != nil {
			break
		}
	}
	return no
}
