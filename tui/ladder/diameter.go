package ladder

import (
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
)

const hss, pcrf = "hss", "pcrf"

// DiameterSummary names a Diameter message, such as "UAR" or "UAA 2001
// FIRST_REGISTRATION". It returns "" for anything else.
func DiameterSummary(raw string) string {
	rest, ok := strings.CutPrefix(raw, "Diameter/Cx ")
	if !ok {
		rest, ok = strings.CutPrefix(raw, "Diameter/Rx ")
	}
	if !ok {
		return ""
	}
	summary, _ := line(rest)
	return summary
}

// diameterHead gives an answer the SIP status of its class, for its colour.
func diameterHead(summary string) head {
	name, result, isAnswer := strings.Cut(summary, " ")
	if !isAnswer {
		return head{text: name}
	}
	code, meaning, _ := strings.Cut(result, " ")
	h := head{text: name + " " + code, more: meaning, status: 500}
	if n, _ := strconv.Atoi(code); n/1000 == 2 {
		h.status = 200
	}
	return h
}

// diameterLane finds the lane of the HSS or the PCRF, or the latest one of a worker.
func (f *fold) diameterLane(p api.Party, raw string) int {
	e := end{kind: p.Kind, side: middle, who: p.Worker}
	if strings.ToLower(p.Worker) == hss && p.Kind == "" {
		e.kind, p.Worker = hss, "Cx"
	} else if strings.ToLower(p.Worker) == pcrf && p.Kind == "" {
		e.kind, p.Worker = pcrf, "Rx"
	}
	// One P-CSCF may serve both parties.
	if p.Kind == pcscf && strings.Contains(raw, "\r\nSide: caller\r\n") {
		for i, x := range f.lanes {
			if x.Kind == pcscf && x.now == p.Worker {
				return i
			}
		}
	}
	for i, x := range slices.Backward(f.lanes) {
		if x.Kind == e.kind && x.now == p.Worker {
			return i
		}
	}
	return f.add(e, p.Worker)
}
