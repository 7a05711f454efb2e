//go:build !race || soak

package sim

import (
	"cmp"
	"context"
	"errors"

	"bellwether/controller/backend"
)

// release is the version that the node's processes report.
func (n *node) release() string { return *cmp.Or(n.started.Load(), new(version)) }

// installation is nil unless the test restarts the nodes for an upgrade.
func (n *node) installation() backend.Installation {
	if n.c.restarts == nil {
		return nil
	}
	return installation{n}
}

// installation implements backend.Installation. All versions are this program.
type installation struct{ *node }

func (in installation) Version(context.Context) string {
	if v := in.installed.Load(); v != nil && *v != in.release() {
		return *v
	}
	return ""
}

func (installation) Check(context.Context) error { return nil }

func (in installation) Restart() error {
	select {
	case in.c.restarts <- in.node:
		return nil
	default:
		return errors.New("no upgrade is running")
	}
}
