package digest

import (
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
)

// EndWithMD5 removes the challenges after the one for MD5 from a response over WebSocket. JsSIP
// reads only the last challenge and knows only MD5, and a page can give it any User-Agent. Other
// clients take the first challenge that they know (RFC 8760 §2.4).
func EndWithMD5(m *sipmsg.Message, h sipmsg.Header, flow sipmsg.Flow) {
	if !flow.Transport.WebSocket() {
		return
	}
	challenges := slices.Collect(m.Values(h))
	m.Remove(h)
	for _, v := range challenges {
		m.Add(h, v)
		_, params, _ := sipmsg.ParseAuth(v)
		if algorithm, _ := params.Value("algorithm"); strings.EqualFold(algorithm, string(MD5)) {
			return
		}
	}
}
