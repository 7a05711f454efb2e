package workerproc

import (
	"context"
	"errors"
	"testing"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/media/relay/control"
)

func TestAGatewaysPollEndsWithItsCall(t *testing.T) {
	in(t, func(t *testing.T, w *world) {
		p := w.begin(configuration(w.dir))
		poll := append([]byte("media "), rpc.Encode(control.Poll{Node: "n1", Wait: time.Minute})...)
		query := rpc.Encode(rpc.QueryMsg{Group: w.served(p)[state.PCSCF], Query: poll})
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := p.CallContext(ctx, nil, rpc.Query, query); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the error of the context", err)
		}
	})
}
