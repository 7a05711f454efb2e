package scscf_test

import (
	"testing"
	"time"

	. "bellwether/cscf/cscftest"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

func TestAUserRegistersWhileTheClockIsBehindTheUsedNonces(t *testing.T) {
	run(t, "after a failover from a node that was ahead", func(t *testing.T, b *bench) {
		register := func() *sipmsg.Message { return b.register("alice", alice, "Contact: <sip:a@192.0.2.1>") }
		ahead := digest.NewServer(digest.Config{Secret: b.State().Secret(), Server: b.cfg.Group})
		for range 10 {
			b.Sleep(time.Second)
			challenge := ahead.Challenges(Domain, func(digest.Algorithm) bool { return true }, false, time.Now().Add(50*time.Second))
			resp := b.registerRequest("alice", alice).Response(401, "", "s")
			resp.Add(sipmsg.WWWAuthenticate, challenge[0])
			if b.challenged(resp); register().Status() != 200 {
				t.Fatal("a nonce within the allowed skew is refused")
			}
		}
		b.start()
		b.nonce = ""
		b.challenged(register())
		if resp := register(); resp.Status() != 200 {
			t.Errorf("the answer to stale=true gets\n%s", resp.Bytes())
		}
	})
}
