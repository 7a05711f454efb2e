package digest

import "time"

// A nonce of the methods in this file is signed together with the source of the
// request, so credentials are of no use from any other source.

// ChallengesFor is Challenges with a nonce that is valid only from one source.
func (s *Server) ChallengesFor(source, realm string, has func(Algorithm) bool, stale bool, now time.Time) []string {
	return s.challenges(s.nonce(scoped(realm, source), now), realm, has, stale)
}

// CheckFrom is Check for credentials that answer ChallengesFor. A nonce that was made
// for another source is Stale.
func (s *Server) CheckFrom(source string, c Credentials, method, ha1 string, uses *Uses, now time.Time) Verdict {
	if c.Algorithm == AKAv1MD5 || !s.proves(c, method, ha1) {
		return Wrong
	}
	_, made, ok := s.Origin(c.Nonce, scoped(c.Realm, source))
	if !ok {
		return Stale
	}
	return s.use(c, made, s.lifetime, uses, now)
}

func scoped(realm, source string) string { return realm + "\x00" + source }
