//go:build soak

package cscftest_test

import (
	"fmt"
	"testing"
	"time"
)

func TestAFloodOfFirstREGISTERs(t *testing.T) {
	runVoLTE(t, "from many addresses", func(t *testing.T, c *ims, h *volte) {
		h.authenticate()
		for i := range 1100 {
			other := &volte{Phone: c.NewPhone("a", fmt.Sprintf("10.46.%d.%d:7001", i/256, i%256), "nobody", "sip:nobody@ims.test"), t: t, c: c}
			other.forgetCredentials()
			for range 8 {
				other.exchange(other.offer(), 401)
			}
		}
		h.setsLeft(1 + 8192)
		h.exchange(h.offer(), 200)
		c.Sleep(241 * time.Second)
		h.setsLeft(1)
	})
}
