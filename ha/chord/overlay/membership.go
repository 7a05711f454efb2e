package overlay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/ha/chord"
)

// joinTimeout is how long a join may make no progress by way of one peer, beside joinRoundTrips
// to that peer: on a long path with loss, a successor is mostly busy with a query of its own.
const joinTimeout, joinRoundTrips = 30 * time.Second, 200

// joinAttempts is how often a new peer tries its bootstrap peers while one times out. Two lost
// packets of a TCP handshake outlast connectTimeout.
const joinAttempts = 3

var (
	errNoAnswer = errors.New("no answer") // its text is on the wire
	errSilent   = errors.New("it stopped answering")
)

func isTimeout(err error) bool {
	e, ok := errors.AsType[net.Error](err)
	return ok && e.Timeout() || errors.Is(err, errNoAnswer) || errors.Is(err, errSilent)
}

// ErrNoRing means that no bootstrap peer let this peer join.
var ErrNoRing = errors.New("no bootstrap peer answers")

// parseBootstrap splits a bootstrap setting into its host:port values and the others.
func parseBootstrap(setting string) (addresses, malformed []string) {
	for word := range strings.FieldsSeq(setting) {
		host, port, err := net.SplitHostPort(word)
		if n, errPort := strconv.ParseUint(port, 10, 16); err != nil || errPort != nil || n == 0 || host == "" {
			malformed = append(malformed, word)
		} else {
			addresses = append(addresses, word)
		}
	}
	return addresses, malformed
}

// enter joins the ring of the first peer that answers, of the setting or of the last run.
// A peer that was in a ring before goes on alone if none does, as in a partition.
func (o *Overlay) enter(ctx context.Context, last lastRun) error {
	addresses, malformed := parseBootstrap(o.cfg.Bootstrap)
	for _, word := range malformed {
		o.cfg.Log.Warn("a bootstrap value is not host:port, and is ignored", "value", word)
	}
	var ordinary bool
	o.step(func(time.Time) { ordinary = o.node.Ordinary() })
	unset := len(addresses)+len(malformed) == 0
	if ordinary && unset && !last.member {
		return errors.New("start an ordinary node: it cannot found a ring, and needs a bootstrap peer")
	}
	alone := last.member || !ordinary && (unset || o.cfg.NewRing)
	for _, p := range last.peers {
		if !slices.Contains(addresses, string(p)) {
			addresses = append(addresses, string(p))
		}
	}
	candidates, attempts := inTurn(addresses), joinAttempts
	if last.member {
		candidates, attempts = o.byAnswer(ctx, addresses), 1
	}
	var causes []string
	var refusal error
	for timedOut := true; timedOut && attempts > 0; attempts-- {
		causes, timedOut = nil, false
		for address, err := range candidates {
			if err == nil {
				err = o.join(ctx, address, !ordinary && !last.member)
			}
			if err == nil || ctx.Err() != nil {
				return err
			}
			if !last.member && (errors.Is(err, ErrNoWayBack) || errors.Is(err, ErrAddressInUse) || errors.Is(err, errOldPeer)) {
				refusal = fmt.Errorf("join the ring by way of %s: %w", address, err)
			}
			causes, timedOut = append(causes, fmt.Sprintf("%s: %v", address, err)), timedOut || isTimeout(err)
		}
	}
	if refusal != nil {
		return refusal
	}
	if !alone {
		return fmt.Errorf("join the ring: %w (%s)", ErrNoRing, strings.Join(slices.Concat(causes, malformed), "; "))
	}
	if len(causes) > 0 {
		o.cfg.Log.Warn("no peer of the ring answers, so this one starts alone", "causes", strings.Join(causes, "; "))
	}
	expected := last.peers
	if ordinary || o.cfg.NewRing { // which may know its ring only by the setting
		for _, address := range addresses {
			expected = append(expected, chord.Peer(address))
		}
	}
	o.step(func(time.Time) {
		if ordinary {
			o.node.Attach(expected...)
		} else {
			o.node.Found(expected...)
		}
	})
	return nil
}

func (o *Overlay) join(ctx context.Context, address string, dialBack bool) error {
	remote, err := o.greet(ctx, address, dialBack)
	if err != nil {
		return err
	}
	if !remote.Joined && remote.Super == "" {
		return errors.New("it is in no ring yet")
	}
	super, ordinary := cmp.Or(remote.Super, remote.Self), false
	o.step(func(time.Time) {
		if ordinary = o.node.Ordinary(); ordinary {
			o.declined = false
			o.node.Attach(super)
		} else {
			o.node.Join(super)
		}
	})
	if ordinary {
		return o.awaitAttachment(ctx)
	}
	serving, since := 0, time.Now()
	return o.await(ctx, func(now time.Time) (bool, error) {
		if n := len(slices.DeleteFunc(o.node.VNodes(), func(v chord.VNodeStatus) bool { return !v.Serving })); n > serving {
			serving, since = n, now
		}
		route, _ := o.route(super)
		switch {
		case o.node.Joined():
			return true, nil
		case now.Sub(since) > joinTimeout+joinRoundTrips*route.RTT || slices.Contains(o.node.DownPeers(), super):
			return true, errSilent
		}
		return false, nil
	})
}

// await polls a condition on the node.
func (o *Overlay) await(ctx context.Context, condition func(now time.Time) (done bool, err error)) error {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for {
		done, err := true, net.ErrClosed
		if o.step(func(now time.Time) { done, err = condition(now) }); done {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
	}
}

// Leave hands the peer's records over, tells the ring, and closes the peer. If ctx ends
// before, the peer goes on leaving.
func (o *Overlay) Leave(ctx context.Context) error {
	o.step(func(time.Time) { o.node.Leave() })
	err := o.await(ctx, func(time.Time) (bool, error) { return o.node.Left() && o.flushed(), nil })
	o.mu.Lock()
	left := o.node.Left() // the ring may know it, although the wait was cut short
	o.mu.Unlock()
	if !left {
		return fmt.Errorf("leave the ring: %w", err)
	}
	// MsgLeave and the end of a peer's own link come on different connections, and the
	// end must be second, or the peer logs an outage.
	select {
	case <-ctx.Done():
	case <-time.After(chord.TickInterval):
	}
	o.Close()
	return nil
}
