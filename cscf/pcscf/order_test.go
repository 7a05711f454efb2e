package pcscf_test

import (
	"fmt"
	"testing"

	"bellwether/cscf/sipmsg"
)

func TestALate200RestoresNoBinding(t *testing.T) {
	for _, refresh := range []bool{true, false} {
		for _, star := range []bool{false, true} {
			run(t, fmt.Sprintf("refresh=%v star=%v", refresh, star), func(t *testing.T, b *bench) {
				p := b.phone()
				if refresh {
					b.register(p)
				}
				p.Send(p.RegisterRequest())
				late := b.i.Next()
				m := p.RegisterRequest("Expires: 0")
				if star {
					m.Set(sipmsg.Contact, "*")
				}
				p.Send(m)
				b.grant(b.i.Next())
				p.Expect(200, "REGISTER")
				if len(b.p.Bindings(aliceURI)) != 0 {
					t.Fatal("not removed")
				}
				b.grant(late, p.Contact+";expires=3600")
				p.Expect(200, "REGISTER")
				if n := len(b.p.Bindings(aliceURI)); n != 0 || len(b.Bound(b.e.Group)) != 0 {
					t.Errorf("%d bindings, %d bound flows", n, len(b.Bound(b.e.Group)))
				}
				if b.register(p); len(b.p.Bindings(aliceURI)) != 1 {
					t.Error("cannot register again")
				}
			})
		}
	}
}
