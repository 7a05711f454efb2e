package ladder

import (
	"regexp"
	"strings"

	"bellwether/controller/api"
)

const webcall = "webcall"

var pageElement = regexp.MustCompile(`^<([A-Za-z]+)(?:[^>]*? (?:code|position|digit)="([^"]{1,10})")?`)

// PageSummary names an XML message between a web page and its proxy, such as "Wait
// 180". It returns "" for anything else.
func PageSummary(raw string) string {
	if m := pageElement.FindStringSubmatch(raw); m != nil {
		return strings.TrimSpace(m[1] + " " + m[2])
	}
	return ""
}

// pageEnds finds the lanes of such a message: the visitor's, and the proxy's, which is
// also that of the caller in SIP.
func (f *fold) pageEnds(m api.TraceMessage) (from, to int) {
	lane := func(p api.Party) int {
		if p.Worker != "" {
			return f.lane(head{}, end{party: p, kind: webcall, side: left, only: true}, m)
		}
		return f.lane(head{}, end{party: p, side: left, who: "visitor", tag: "visitor"}, m)
	}
	return lane(m.From), lane(m.To)
}
