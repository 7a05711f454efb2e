package frontproc

import (
	"context"
	"errors"

	"bellwether/controller/front"
	"bellwether/controller/front/fastpath"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
)

// serveFastPath connects the node's own worker process with the front's end of the fast path.
func serveFastPath(h *hub.Hub, f *front.Front) {
	h.Handle(fastpath.RenewMethod, func(_ context.Context, from hub.Peer, payload []byte) ([]byte, error) {
		if !from.Local || from.Sender() != hub.WorkerProcess {
			return nil, errors.New("the fast path is for the worker process of this node")
		}
		var has fastpath.Grant
		if err := rpc.Decode(payload, &has); err != nil {
			return nil, err
		}
		return rpc.Encode(f.Grant(has)), nil
	})
	hub.Subscribe(h, hub.WorkerProcess, fastpath.ReportMethod, func(from hub.Peer, r fastpath.Report) {
		if from.Local {
			f.Report(r)
		}
	})
}
