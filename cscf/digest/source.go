package digest

import "time"

// A nonce of the methods in this file is signed together with the source of the
// request, so credentials are of no use from any other source. That needs no
// record of used nonces: a replay from the same source gains nothing that the
// source does not have already.

// ChallengesFor is Challenges with a nonce that is valid only from one source.
func (s *Server) ChallengesFor(source, realm string, has func(Algorithm) bool, stale bool, now time.Time) []string {
	return s.challenges(s.nonce(scoped(realm, source), now), realm, has, stale)
}

// CheckFrom verifies credentials that answer ChallengesFor. The result is Stale for
// the right secret with a nonce that is too old or was made for another source.
func (s *Server) CheckFrom(source string, c Credentials, method, ha1 string, now time.Time) Verdict {
	if c.Algorithm == AKAv1MD5 || !s.proves(c, method, ha1) {
		return Wrong
	}
	_, made, ok := s.Origin(c.Nonce, scoped(c.Realm, source))
	if !ok || now.Sub(made) > s.lifetime || made.Sub(now) > skew {
		return Stale
	}
	return Right
}

func scoped(realm, source string) string { return realm + "\x00" + source }
