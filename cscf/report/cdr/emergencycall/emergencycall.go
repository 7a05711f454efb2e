// Package emergencycall describes an emergency call for the log and for its alarm.
//
// It keeps nothing, and cannot fail. The reports of one call have the same ID.
package emergencycall

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// Call is what is known of a call at a time.
type Call struct {
	ID   string
	At   time.Time
	Text string
}

// Report logs a call that begins, or has its result.
func Report(log *slog.Logger, r cdr.Record) Call {
	caller, result := parts(r)
	log.Warn("emergency call", "caller", caller, "to", r.To, "result", result, "call", r.CallID)
	return Describe(r)
}

func parts(r cdr.Record) (caller, result string) {
	caller, result = cmp.Or(r.Caller, r.From), resultOf(r)
	if trunk, transferred := strings.CutSuffix(r.TrunkIn, private.Outgoing); transferred {
		result = "transfer " + result
	} else if trunk != "" {
		caller += " at trunk " + trunk
	}
	return caller, result
}

// Describe is Report without the log.
func Describe(r cdr.Record) Call {
	caller, result := parts(r)
	id := sha256.Sum256(fmt.Appendln(nil, r.CallID, caller, r.Start.UnixMilli()))
	call := Call{
		ID: hex.EncodeToString(id[:6]), At: r.Start,
		Text: fmt.Sprintf("emergency call from %s to %s at %s UTC: %s", caller, r.To, r.Start.UTC().Format(time.DateTime), result),
	}
	if r.Status != 0 { // later than its beginning, also by another node's clock
		call.At = r.Start.Add(max(time.Since(r.Start), time.Millisecond))
	}
	return call
}

func resultOf(r cdr.Record) string {
	over := ""
	if r.TrunkOut != "" {
		over = " over trunk " + r.TrunkOut
	}
	switch {
	case r.Status == 0:
		return "not answered yet"
	case r.Status < 300:
		return "answered" + over
	case r.Status == 487:
		return "cancelled by the caller"
	case r.Status == 380 && over == "":
		return "failed with 380, since no trunk carries it"
	}
	return strings.TrimSpace(fmt.Sprint("failed with ", r.Status, " ", sipmsg.ReasonPhrase(r.Status))) + over
}
