package sipmsg

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// lossValid is how long a client is to send less, in milliseconds (RFC 7339
	// §4.3 has the same default).
	lossValid = 500
	// A 503 asks to come again after retryLeast to retryMost seconds, so that not
	// everybody comes at once.
	retryLeast, retryMost = 5, 15
)

// WithoutOverload gives the Via without what it says of overload control (RFC 7339
// §4): responses repeat a Via, and who wrote it would take its own words for ours.
func (v Via) WithoutOverload() Via {
	for name := range v.Params.All() {
		if equalFold(name, "oc") || equalFold(name, "oc-algo") || equalFold(name, "oc-validity") || equalFold(name, "oc-seq") {
			v.Params = v.Params.Without(name)
		}
	}
	return v
}

// WithLoss gives the Via of a response that tells its client by how many per cent to send
// less from now on (RFC 7339 §5.2); 0 ends that.
func (v Via) WithLoss(percent int, now time.Time) Via {
	v = v.WithoutOverload()
	v.Params += Params(fmt.Sprintf(`;oc=%d;oc-algo="loss";oc-validity=%d;oc-seq=%d.%05d`,
		percent, min(percent, 1)*lossValid, now.Unix(), now.Nanosecond()/int(10*time.Microsecond)))
	return v
}

// RetryLater gives a response a Retry-After of 5 to 15 seconds, which follows from its To
// tag and Call-ID.
func (m *Message) RetryLater() {
	sum := crc32.ChecksumIEEE([]byte(m.ToTag() + m.CallID()))
	m.Set(RetryAfter, strconv.Itoa(retryLeast+int(sum%(retryMost-retryLeast+1))))
}

// OffersLoss reports whether the parameters of a Via offer the algorithm loss: "oc"
// without a value, "oc-algo" with a quoted list, each once, and no answer beside them.
func (v Via) OffersLoss() bool {
	oc, algorithms := 0, 0
	for name, value := range v.Params.All() {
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
