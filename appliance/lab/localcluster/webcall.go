package localcluster

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// WaitWebCalls returns when every web-call proxy has opened its ports and is known to
// the balancers.
func (c *Cluster) WaitWebCalls(ctx context.Context) error {
	for {
		err := c.webCallsReady(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("web calls are not ready: %w; the last log lines of %s:\n%s", err, c.Nodes[0].Name, c.Nodes[0].LogTail(8))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (c *Cluster) webCallsReady(ctx context.Context) error {
	status, err := c.Nodes[0].Admin.WebCalls(ctx)
	if err != nil {
		return err
	}
	if status.Silent > 0 || len(status.Proxies) == 0 {
		return errors.New("a proxy does not answer")
	}
	for _, p := range status.Proxies {
		if p.URL == "" {
			return fmt.Errorf("the ports of %s are not open", p.Serving)
		}
	}
	return nil
}
