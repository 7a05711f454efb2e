package p2p

import (
	"errors"
	"testing"

	"bellwether/controller/api"
)

func TestTheRoutesOfAPNRefuseWithACode(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ctx, n := t.Context(), newRing(t, 1)[0]
		_, unknownField := post[none](ctx, n.Client, string(forgetRoute), nil, api.RingQuery{Op: api.RingOp})
		for _, tt := range []struct {
			name string
			err  error
			want api.Code
		}{
			{"a PN that is not down is forgotten", n.Forget(ctx, string(n.Peer())), api.Conflict},
			{"the request of another route", unknownField, api.Invalid},
		} {
			if got, ok := errors.AsType[*api.Error](tt.err); !ok || got.Code != tt.want {
				t.Errorf("%s: got %#v, want %q", tt.name, tt.err, tt.want)
			}
		}
	})
}
