package digest

import (
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"hash"
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
)

// MaxChallenges is how many challenges to one request are worth an answer: a proxy's, a
// server's, and one for a stale nonce.
const MaxChallenges = 3

const maxRealms = 4 // of one request

var clientHashes = map[string]func() hash.Hash{
	"": md5.New, "MD5": md5.New, "SHA-256": sha256.New, "SHA-512-256": sha512.New512_256, "SHA-512": sha512.New,
}

var credentialHeaders = [...]sipmsg.Header{sipmsg.Authorization, sipmsg.ProxyAuthorization}

// Client answers the challenges to one request (RFC 3261 §22.2, §22.3). The zero value has had none.
type Client struct {
	challenges []challenge
	accepted   int
}

type challenge struct {
	header sipmsg.Header // of the answer
	params sipmsg.AuthParams
	realm  string
	qop    string // the one that is chosen
	hash   func() hash.Hash
	sess   bool
	count  uint64 // of answers so far
}

// parseChallenge reports false for a challenge that cannot be answered.
func parseChallenge(answer sipmsg.Header, value string) (challenge, bool) {
	found, params, err := sipmsg.ParseAuth(strings.TrimRight(value, ", \t"))
	c := challenge{header: answer, params: sipmsg.AuthParams(strings.Clone(string(params)))}
	algorithm, sess := strings.CutSuffix(strings.ToUpper(c.param("algorithm")), "-SESS")
	c.realm, c.hash, c.sess = c.param("realm"), clientHashes[algorithm], sess
	offered := strings.Fields(strings.ReplaceAll(strings.ToLower(c.param("qop")), ",", " "))
	if slices.Contains(offered, "auth") {
		c.qop = "auth"
	} else if slices.Contains(offered, "auth-int") {
		c.qop = "auth-int"
	}
	_, hasNonce := params.Value("nonce")
	return c, err == nil && strings.EqualFold(found, scheme) && hasNonce && c.hash != nil && (c.qop != "" || len(offered) == 0)
}

func (c challenge) param(name string) string {
	v, _ := c.params.Value(name)
	return v
}

func (c challenge) flag(name string) bool { return strings.EqualFold(c.param(name), "true") }

func (c challenge) sameRealm(other challenge) bool {
	return c.header == other.header && c.realm == other.realm
}

// ClientOf continues from the credentials that a request has. Accepted starts at 0.
func ClientOf(request *sipmsg.Message) *Client {
	c := new(Client)
	for _, h := range credentialHeaders {
		for v := range request.Values(h) {
			if answered, ok := parseChallenge(h, v); ok {
				answered.count, _ = strconv.ParseUint(answered.param("nc"), 16, 32) // there is none without qop
				c.challenges = append(c.challenges, answered)
			}
		}
	}
	return c
}

// Accepted is how often Accept has reported true.
func (c *Client) Accepted() int { return c.accepted }

// Accept reports whether a response is a challenge that is worth an answer. For each realm it
// takes the first one that it can answer (RFC 8760 §2.4). A realm that has refused the
// credentials is answered again only for a stale nonce.
func (c *Client) Accept(response *sipmsg.Message) bool {
	if status := response.Status(); status != 401 && status != 407 || c.accepted == MaxChallenges {
		return false
	}
	var taken []challenge
	for i, h := range [...]sipmsg.Header{sipmsg.WWWAuthenticate, sipmsg.ProxyAuthenticate} {
		for v := range response.Values(h) {
			next, ok := parseChallenge(credentialHeaders[i], v)
			switch known := slices.IndexFunc(c.challenges, next.sameRealm); {
			case !ok || slices.ContainsFunc(taken, next.sameRealm):
			case known < 0 && len(c.challenges) < maxRealms:
				c.challenges, taken = append(c.challenges, next), append(taken, next)
			case known >= 0 && next.flag("stale"):
				c.challenges[known], taken = next, append(taken, next)
			}
		}
	}
	if len(taken) > 0 {
		c.accepted++
	}
	return len(taken) > 0
}

// Authorize replaces the credentials of a request that is otherwise complete.
func (c *Client) Authorize(request *sipmsg.Message, user, password string) {
	for _, h := range credentialHeaders {
		request.Remove(h)
	}
	for i := range c.challenges {
		ch := &c.challenges[i]
		ch.count++
		request.Add(ch.header, ch.answer(request, user, password, rand.Text()))
	}
}

// answer computes credentials (RFC 7616 §3.4).
func (c challenge) answer(m *sipmsg.Message, user, password, cnonce string) string {
	h := func(parts ...string) string { return sumHex(c.hash(), parts...) }
	nonce, nc := c.param("nonce"), fmt.Sprintf("%08x", c.count)
	ha1, ha2 := h(user, c.realm, password), h(m.Method(), m.RequestURI())
	if c.sess {
		ha1 = h(ha1, nonce, cnonce)
	}
	if c.qop == "auth-int" {
		ha2 = h(m.Method(), m.RequestURI(), h(string(m.Body())))
	}
	response, more := h(ha1, nonce, ha2), ""
	if algorithm := c.param("algorithm"); algorithm != "" {
		more += ", algorithm=" + algorithm
	}
	if c.qop != "" || c.sess {
		more += ", cnonce=" + sipmsg.Quote(cnonce)
	}
	if opaque, ok := c.params.Value("opaque"); ok {
		more += ", opaque=" + sipmsg.Quote(opaque)
	}
	if c.qop != "" {
		response, more = h(ha1, nonce, nc, cnonce, c.qop, ha2), more+", qop="+c.qop+", nc="+nc
	}
	if c.flag("userhash") {
		user, more = h(user, c.realm), more+", userhash=true"
	}
	return fmt.Sprintf(`Digest username=%s, realm=%s, nonce=%s, uri=%s, response="%s"%s`,
		sipmsg.Quote(user), sipmsg.Quote(c.realm), sipmsg.Quote(nonce), sipmsg.Quote(m.RequestURI()), response, more)
}

// Answers are the credentials of an INVITE, which its ACK repeats (RFC 3261 §13.2.2.4). The
// CBOR keys are stored.
type Answers struct {
	Server []string `cbor:"1,keyasint,omitempty"`
	Proxy  []string `cbor:"2,keyasint,omitempty"`
}

// AnswersOf returns nil for a request without credentials.
func AnswersOf(m *sipmsg.Message) *Answers {
	a := Answers{slices.Collect(m.Values(sipmsg.Authorization)), slices.Collect(m.Values(sipmsg.ProxyAuthorization))}
	if a.Server == nil && a.Proxy == nil {
		return nil
	}
	return &a
}

// AddTo adds the credentials, if a is not nil.
func (a *Answers) AddTo(m *sipmsg.Message) {
	if a == nil {
		return
	}
	for _, v := range a.Server {
		m.Add(sipmsg.Authorization, v)
	}
	for _, v := range a.Proxy {
		m.Add(sipmsg.ProxyAuthorization, v)
	}
}
