package consensus

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"bellwether/controller/state"
)

// The version gate. Members of different versions would apply a new command
// differently, so such a command must stay out of the log until all know it.
//
// The proposer checks, not the leader, because the leader may be the older one.
// Only a program that knows a command can encode it, so every proposer of a new
// command has the gate. Versions are queried for each command that is later
// than the cluster's schema (state.State.Schema), which the first such command
// raises. A downgrade after that is refused by claim, which finds the later
// schema in the data directory, and with an empty directory by checkRejoin.
const (
	versionPath    = "/v1/state-version"
	versionTimeout = time.Second

	// unreportedVersion is that of release 87528a0, which has no versionPath.
	unreportedVersion = 2
)

// ErrUpgradePending means that a command was not proposed, because a controller
// is too old for it or is down. It is no *state.Error, since the same command
// can succeed later: a caller that needs it waits and tries again.
var ErrUpgradePending = errors.New("upgrade pending")

func (c *Controller) serveVersion(w http.ResponseWriter, r *http.Request) {
	if c.cfg.version == unreportedVersion { // in tests
		http.NotFound(w, r)
		return
	}
	answer(w, c.cfg.version, nil)
}

// CheckVersion returns the refusal that Propose would have for cmd because a member is older or
// down, or nil. It is for a change of several steps, which should not begin if a later one is refused.
func (c *Controller) CheckVersion(ctx context.Context, cmd state.Command) error {
	_, err := c.checkVersion(ctx, &cmd)
	return err
}

// checkVersion returns an error unless every member knows cmd. With
// ErrUpgradePending it also returns the refusal for the command's result.
func (c *Controller) checkVersion(ctx context.Context, cmd *state.Command) (*state.Error, error) {
	need := max(cmd.V, cmd.Since())
	if c.cfg.since != nil {
		need = c.cfg.since(*cmd)
	}
	if need <= c.State().Schema() {
		return nil, nil
	}
	ctx, cancel := c.bound(ctx)
	defer cancel()
	versions := c.queryVersions(ctx, slices.Collect(maps.Keys(c.Members()))) // with or without a vote
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("query the controllers' versions: %w", c.reason(err))
	}
	if refusal := cmd.CheckVersions(need, versions); refusal != nil {
		return refusal, fmt.Errorf("%w: %s", ErrUpgradePending, refusal.Text)
	}
	return nil, nil
}

// queryVersions returns the state.Version of this member and of some others, and 0 for one that does not answer.
func (c *Controller) queryVersions(ctx context.Context, nodes []string) map[string]int {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.versionTimeout)
	defer cancel()
	var (
		wg sync.WaitGroup
		mu sync.Mutex
	)
	versions := map[string]int{c.cfg.Node: c.cfg.version}
	for _, name := range nodes {
		if name == c.cfg.Node {
			continue
		}
		wg.Go(func() {
			version := c.queryVersion(ctx, name)
			mu.Lock()
			defer mu.Unlock()
			versions[name] = version
		})
	}
	wg.Wait()
	return versions
}

func (c *Controller) queryVersion(ctx context.Context, node string) (version int) {
	err := c.askBy(ctx, c.urgent, node, versionPath, nil, &version)
	if err != nil && !errors.Is(err, ErrNoSuchPath) {
		// The connection may date from before the member's restart, and net/http repeats no POST.
		err = c.askBy(ctx, c.urgent, node, versionPath, nil, &version)
	}
	switch {
	case errors.Is(err, ErrNoSuchPath):
		return unreportedVersion
	case err != nil:
		c.log.Debug("query the version of a controller", "controller", node, "err", err)
		return 0
	}
	return version
}
