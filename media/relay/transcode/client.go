package transcode

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	// batchInterval is the least time between two batches. A longer one saves wakeups and adds delay.
	batchInterval = 4 * time.Millisecond
	// restartInterval is the least time between two starts of the child.
	restartInterval = time.Second
)

// Client is the relay's end of the pipes. It is safe for concurrent use.
type Client struct {
	deliver func(Frame)
	cancel  func()
	wg      sync.WaitGroup
	queued  chan struct{}

	mu    sync.Mutex
	queue []byte
}

// New returns a client, which gives the results to deliver on a goroutine of its own, those of
// a stream in order. A payload is valid until deliver returns.
func New(deliver func(Frame), log *slog.Logger) *Client {
	ctx, cancel := context.WithCancel(context.Background())
	c := &Client{deliver: deliver, cancel: cancel, queued: make(chan struct{}, 1)}
	c.wg.Go(func() {
		for await(ctx, c.queued) {
			again := time.After(restartInterval)
			if err := c.runChild(ctx); ctx.Err() == nil {
				log.Error("transcoded calls are silent until the codec process has restarted", "err", err)
			}
			await(ctx, again)
			c.take(nil) // too late to be played
		}
	})
	return c
}

// Convert queues a copy of a frame, and reports whether there was room. It does not block.
func (c *Client) Convert(f Frame) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(f.Payload) > maxPayload || len(c.queue)+headerSize+len(f.Payload) > maxQueue {
		return false
	}
	c.queue = f.appendTo(c.queue)
	select {
	case c.queued <- struct{}{}:
	default:
	}
	return true
}

// Close ends the child, and waits for deliver. It may be called again.
func (c *Client) Close() {
	c.cancel()
	c.wg.Wait()
}

func (c *Client) take(buf []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	buf, c.queue = appendBatch(buf[:0], c.queue), c.queue[:0]
	return buf
}

func (c *Client) runChild(ctx context.Context) error {
	child, err := start()
	if err != nil {
		return err
	}
	defer child.wait()
	defer child.kill()
	defer context.AfterFunc(ctx, child.kill)()
	var batch []byte
	for more := true; more; more = await(ctx, c.queued) {
		began := time.Now()
		if batch, err = child.exchange(c.take(batch)); err != nil {
			return err
		}
		for f := range frames(batch) {
			c.deliver(f)
		}
		time.Sleep(batchInterval - time.Since(began))
	}
	return nil
}

func await[T any](ctx context.Context, c <-chan T) bool {
	select {
	case <-c:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
