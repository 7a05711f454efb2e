package plan

import (
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/monitor/alarm"
)

// withRejections adds the nodes that answer with a handshake that fails. They may be serving, so
// without a leader nothing is recovered until the cause is fixed, or they are stopped.
func (s Situation) withRejections(r api.Recovery) api.Recovery {
	var reasons []string
	for _, node := range sorted(s.Others) {
		if reason := s.Answers[node].Rejection; reason != "" {
			reasons = append(reasons, reason)
		}
	}
	if len(reasons) == 0 {
		return r
	}
	reason := strings.Join(reasons, "; ")
	if verdict, _ := s.Verdict(); s.Leader == "" && s.leader() == "" && verdict == membership.Accepted {
		return advise(api.RecoverByWaiting, reason, alarm.HandshakeAdvice, "to go on without a node that answers, stop it, and "+again)
	}
	r.Reason += "; " + reason
	r.Next = append(r.Next, alarm.HandshakeAdvice)
	return r
}
