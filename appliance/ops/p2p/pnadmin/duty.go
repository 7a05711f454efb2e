package pnadmin

import (
	"maps"
	"slices"
	"time"

	"bellwether/controller/api"
)

// sendAfter is how long an alarm of the ring must have been this PN's to send. The PNs of a
// side see a cut or a heal a moment apart, and a restart pages nobody.
const sendAfter = 5 * time.Second

// duty is one PN's part in sending the alarms that all PNs see alike. On each side of a cut one
// PN leads, and sends those that no PN there has sent. Who has sent an alarm also sends its end.
type duty struct {
	led  []string             // the names in open, if this PN leads
	due  map[string]time.Time // since when an alarm has been this PN's to send, by name
	sent map[string]api.Alarm
}

// open returns the ring's alarms by code, since their node may be the PN that sees them.
func open(ofRing []api.Alarm) map[string]api.Alarm {
	all := map[string]api.Alarm{}
	for _, a := range ofRing {
		all[a.Code] = a
	}
	return all
}

// leader returns the first super node that has reported, or else the first ordinary node.
func leader(pns []api.PN, reports map[string]report) string {
	for _, tier := range []string{api.SuperNode, api.OrdinaryNode} {
		for _, m := range pns {
			if _, reported := reports[m.Address]; reported && m.Tier == tier {
				return m.Address
			}
		}
	}
	return ""
}

// after returns the duty after a survey.
func (d duty) after(ring api.Ring, ofRing []api.Alarm, reports map[string]report, now time.Time) duty {
	all, leads := open(ofRing), leader(ring.PNs, reports) == ring.Self
	next := duty{due: map[string]time.Time{}, sent: map[string]api.Alarm{}}
	if leads {
		next.led = slices.Sorted(maps.Keys(all))
	}
	var sentByAny []string
	for _, r := range reports {
		sentByAny = append(sentByAny, r.Sent...)
	}
	for name, a := range all {
		_, sent := d.sent[name]
		since, due := d.due[name]
		switch {
		case sent:
			next.sent[name] = a
		case !leads || a.Suppressed || slices.Contains(sentByAny, name):
		case !due:
			next.due[name] = now
		case now.Sub(since) < sendAfter:
			next.due[name] = since
		default:
			next.sent[name] = a
		}
	}
	return next
}

func (d duty) names() []string { return slices.Sorted(maps.Keys(d.sent)) }
