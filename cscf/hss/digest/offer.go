package digest

import "strings"

// md5OnlyAgent begins the User-Agent of phones that abandon a 401 or 407 which holds a
// challenge of an algorithm that they do not know, where RFC 8760 §2.4 has them ignore
// that challenge. baresip 1.0 does so in whichever order the challenges come.
const md5OnlyAgent = "baresip"

// Offered returns which algorithms to challenge a phone with, given its User-Agent and
// the algorithms that the user has a secret for. It never adds one, so a user without
// an MD5 hash cannot be downgraded to MD5.
func Offered(userAgent string, has func(Algorithm) bool) func(Algorithm) bool {
	product := userAgent[:min(len(userAgent), len(md5OnlyAgent))]
	if strings.EqualFold(product, md5OnlyAgent) && has(MD5) {
		return func(a Algorithm) bool { return a == MD5 }
	}
	return has
}
