package support

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

var (
	// What names a person or a call: a field of the log, a URI, anything with an @, a number.
	field  = regexp.MustCompile(`\b(user|identity|who|call|call_id|caller|mailbox|key|target|detail|known)(=|": ?)("(?:[^"\\]|\\.)*"|[^\s",]+)`)
	quote  = regexp.MustCompile(`\\"(?:\\\\\\"|[^"\n])*\\"`) // inside a text, as of what a phone said
	person = regexp.MustCompile(`(?i)\b(?:sips?|tel):[^\s"'<>,\\]+|[^\s"'<>,=\\]+@[^\s"'<>,\\]+|\+\d{6,}`)
	host   = regexp.MustCompile(`\d+\.\d+\.\d+\.\d+|[0-9a-fA-F]*:[0-9a-fA-F:]*(?:[0-9a-fA-F]|::)`)
	// What proves who somebody is: parts of credentials, and URLs, which may be tokens.
	proof = regexp.MustCompile(`(?i)\b(?:response|auts|ck|ik|password)=\S+|https?://[^\s"\\]+`)
)

// masker gives the same name the same mask, by a key that nobody keeps.
type masker struct {
	key   string
	nodes map[netip.Addr]bool // whose addresses stay
}

func newMasker(nodes ...netip.Addr) *masker {
	m := &masker{key: rand.Text(), nodes: map[netip.Addr]bool{}}
	for _, a := range nodes {
		m.nodes[a] = true
	}
	return m
}

func (m *masker) name(s string) string {
	mac := hmac.New(sha256.New, []byte(m.key))
	mac.Write([]byte(strings.TrimPrefix(strings.Trim(s, `"`), "sip:")))
	return fmt.Sprintf("masked-%x", mac.Sum(nil)[:4])
}

func (m *masker) mask(text string) string {
	text = quote.ReplaceAllStringFunc(text, func(s string) string { return `\"` + m.name(s[2:len(s)-2]) + `\"` })
	text = proof.ReplaceAllString(text, "masked")
	text = field.ReplaceAllStringFunc(text, func(s string) string {
		parts := field.FindStringSubmatch(s)
		return parts[1] + parts[2] + `"` + m.name(parts[3]) + `"`
	})
	text = person.ReplaceAllStringFunc(text, m.name)
	return host.ReplaceAllStringFunc(text, func(s string) string {
		if a, err := netip.ParseAddr(s); err != nil && strings.Count(s, ":") < 4 || m.nodes[a] || a.IsLoopback() || a.IsUnspecified() {
			return s
		}
		return m.name(s)
	})
}

// secretShape is what tokens, keys, and the HA1, K and OPc of subscribers look like. Those
// never leave the node, so anything of their length counts as one.
var secretShape = regexp.MustCompile(`bwjoin1-\S|bwpn[12]-\w|bwbackup1-\S|PRIVATE KEY|\b(?:[0-9a-fA-F]{32}){1,2}\b`)

// secretIn returns the number of the first line with a secret, 0 if there is none.
func secretIn(text string, known []string) int {
	for i, line := range strings.Split(text, "\n") {
		if secretShape.MatchString(line) || slices.ContainsFunc(known, func(s string) bool { return strings.Contains(line, s) }) {
			return i + 1
		}
	}
	return 0
}
