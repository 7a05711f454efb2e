package role

import (
	"context"
	"log/slog"

	"bellwether/controller/machine"
	"bellwether/controller/state"
)

// Resident is the part of a kind that runs in every worker process, also where no worker of the
// kind is left. It looks after the kind's files.
type Resident interface {
	// Run returns when ctx has ended.
	Run(ctx context.Context)
	// Answer answers [Node.Ask]. It is called concurrently, and has about 2 s.
	Answer(ctx context.Context, request []byte) ([]byte, error)
}

// Node is what a [Resident] sees of its worker process.
type Node struct {
	Name    string
	Machine machine.Machine
	Log     *slog.Logger
	State   func() *state.State
	// Ask calls the kind's Resident at a node. The request may be delivered more than once. SIP
	// waits behind it, so request and reply should not have much more than 64 kB.
	Ask func(ctx context.Context, node string, request []byte) ([]byte, error)
}
