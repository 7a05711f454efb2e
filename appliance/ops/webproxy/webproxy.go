// Package webproxy has what a node needs that only takes web calls for a PBX: it finds the
// node's address, waits for its proxy, and ends its calls before it stops.
//
// It starts no process, and sends nothing to the PBX.
//
// Invariant: an address in the configuration file is never replaced.
//
// Failure modes: while the PBX has no address or no route, the node uses the machine's first
// address. A machine without any address is an error.
package webproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"bellwether/controller/api"
	"bellwether/media/webcall"
)

// ClusterName is the name of such a node's cluster of one.
const ClusterName = "webcall"

// DefaultGroup is the agent group of a widget that names none.
const DefaultGroup = "default"

const (
	pollInterval = 50 * time.Millisecond
	readyTimeout = time.Minute
	// registerTimeout is how long the first result of the registration is waited for.
	registerTimeout = 5 * time.Second
	hangUpTimeout   = 3 * time.Second
)

// Snippet returns the tag that embeds the widget of a page's URL.
func Snippet(url, group string) string {
	return fmt.Sprintf(`<script src="%swidget.js" data-group="%s" async></script>`, url, group)
}

// Await returns the proxy of a node that is starting, once its ports are open.
func Await(ctx context.Context, admin *api.Client) (api.WebProxy, error) {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	var why error
	for closed := time.Now(); ctx.Err() == nil; time.Sleep(pollInterval) {
		status, err := admin.WebCalls(ctx)
		if err != nil || len(status.Proxies) == 0 || status.Proxies[0].URL == "" {
			closed, why = time.Now(), cmp.Or(err, errors.New("its ports are not open"))
		} else if p := status.Proxies[0]; p.Registration != webcall.Registering || time.Since(closed) > registerTimeout {
			return p, nil
		}
	}
	return api.WebProxy{}, fmt.Errorf("wait for the web-call proxy: %w", cmp.Or(why, ctx.Err()))
}

// HangUp ends all calls, and waits until the agents' phones have responded.
func HangUp(admin *api.Client) error {
	ctx, cancel := context.WithTimeout(context.Background(), hangUpTimeout)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(pollInterval) {
		ended, errEnd := admin.EndWebCall(ctx, api.AllWebCalls)
		status, err := admin.WebCalls(ctx)
		left := ended.Silent + len(ended.Calls) + status.Silent + len(status.Calls)
		for _, agent := range status.Agents {
			left += agent.Calls
		}
		if errEnd == nil && err == nil && left == 0 {
			return nil
		}
	}
	return errors.New("an agent's phone has not confirmed the end of its call, and may stay in it")
}
