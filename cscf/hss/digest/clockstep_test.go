package digest

import (
	"testing"
	"time"
)

func TestAfterAStepBackTheUserIsAcceptedAndNoReplay(t *testing.T) {
	for _, step := range []time.Duration{30 * time.Second, 10 * time.Minute, 3 * time.Hour} {
		s, uses, now := NewServer(Config{Secret: secret}), new(Uses), start
		check := func(c Credentials) Verdict {
			return s.Check(c, "REGISTER", HA1(MD5, "alice", "ims.test", "secret"), uses, now)
		}
		answerAt := func(made time.Time) Credentials {
			return answer(t, s.Challenges("ims.test", every, false, made)[0], "alice", "secret", 1)
		}
		var used []Credentials
		for _, jump := range []time.Duration{0, -step, step} {
			now = now.Add(jump)
			for i := range 2 * maxUses {
				now = now.Add(time.Second)
				c := answerAt(now)
				if check(c) != Right {
					if c = answerAt(uses.NonceTime(now)); jump >= 0 || check(c) != Right {
						t.Fatalf("REGISTER %d after a step of %v is refused", i, jump)
					}
				}
				used = append(used, c)
				for n, c := range used {
					if check(c) != Stale {
						t.Fatalf("REGISTER %d is replayed after a step of %v", n, jump)
					}
				}
			}
		}
	}
}
