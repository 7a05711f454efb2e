package replica

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/state"
)

// confirmTimeout bounds the hand-over of a Confirm. It outlasts a request to a node that hangs.
const confirmTimeout = callTimeout + time.Second/2

// Confirm returns the status of a node that is about to go, with Copied only if the holders say now
// that they have its files.
//
// A node that is up first hands its files over to nodes that answer. For any other, each published
// holder has to answer, and must have compared its files with that node since its own start: it may
// have started with an empty or an older disk.
func Confirm(ctx context.Context, st *state.State, call Call, node string) state.CallRecordStatus {
	if reply, err := call.within(ctx, confirmTimeout+time.Second/2, node, Request{Op: opHandOver}); err == nil {
		return state.CallRecordStatus{Copied: reply.Copied, Holders: reply.Holders}
	}
	status, _ := st.CallRecordStatus(node)
	replies := call.each(ctx, callTimeout, status.Holders, func(string) Request { return Request{Op: opFiles, Missed: true, Of: node} })
	status.Copied = status.Copied && !slices.ContainsFunc(status.Holders, func(holder string) bool {
		reply, answered := replies[holder]
		return !answered || reply.Uncompared
	})
	return status
}

// confirm answers opHandOver. The copying goes on after a timeout.
func (r *Replicator) confirm() Reply {
	ctx, cancel := context.WithTimeout(context.Background(), confirmTimeout)
	defer cancel()
	status := r.handOver(ctx)
	return Reply{Copied: status.Copied, Holders: status.Holders}
}

// listed notes the files of another node, which knows those of this one by the same request.
func (r *Replicator) listed(node string, files map[string]File) {
	r.peer(node).listed(files)
	r.compared.Store(node, nil)
}

func (r *Replicator) hasCompared(node string) bool {
	_, ok := r.compared.Load(node)
	return ok
}
