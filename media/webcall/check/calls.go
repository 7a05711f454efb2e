package check

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/media/webcall/agents"
)

const (
	maxCalls    = 64 // at a time
	ringTimeout = 30 * time.Second
	// minRing waits for the refusal that can follow a PBX's own 180.
	minRing = time.Second
	// listenTimeout outlasts the greeting of an echo test.
	listenTimeout = 30 * time.Second
	pollInterval  = 50 * time.Millisecond
)

// Call is a test call. From its answer on, it plays a tone.
type Call interface {
	Progress() Progress
	// HangUp returns when the callee is free again.
	HangUp()
}

// Progress is what a call has seen so far.
type Progress struct {
	Trying, Early, Rang, Answered, Ended bool // Early: 183
	Refusal                              Response
	Fault                                string // why the proxy itself gave up
	Named                                bool   // a response has asserted who is called

	// Since the answer.
	Codec       string
	Packets     int
	LossPercent float64
	Dropped     string // a source whose RTP is refused
	Sound, Echo bool   // anything but silence; the tone
	Key         bool

	lasted  time.Duration // from the first ring or the answer to the end
	rangFor time.Duration // until the answer
}

func (p Progress) twoWay() bool { return p.Echo || p.Key && p.Sound }

// result is the end of a call.
type result struct {
	Progress
	uri    string
	noG711 bool
}

func nameOf(uri string) string { return strings.TrimPrefix(uri, "sip:") }

// agents lists each agent once.
func (c Check) agents(byPresence bool) (uris []string) {
	seen := map[string]bool{}
	for _, g := range c.Groups {
		for _, uri := range g.Agents {
			if key := agents.Key(uri); !seen[key] && (c.Group == "" || c.Group == g.Name) && (!byPresence || g.Presence && !slices.Contains(c.Own, uri)) {
				seen[key], uris = true, append(uris, uri)
			}
		}
	}
	return uris
}

// each tries URIs concurrently.
func each[T any](uris []string, try func(uri string) T) []T {
	all := make([]T, len(uris))
	var g errgroup.Group
	g.SetLimit(maxCalls)
	for i, uri := range uris {
		g.Go(func() error {
			all[i] = try(uri)
			return nil
		})
	}
	_ = g.Wait() // none fails
	return all
}

// calls rings the agents, and tries the audio with those who answer or with the echo extension.
func (c Check) calls(ctx context.Context) (all []finding) {
	var results []result
	switch uris := c.agents(false); {
	case len(uris) == 0:
		all = append(all, failed("agent", "there is no agent group", "add one with 'bellwether webcall group add default --agent URI'"))
	case c.NoCalls:
		all = append(all, skipped("agent", "no agent was called, as asked", ""))
	default:
		results = c.ring(ctx, uris)
	}
	for _, r := range results {
		all = append(all, c.agent(r))
	}
	if c.Server != "" && len(results) > 0 {
		all = append(all, identity(results))
	}
	if c.Echo != "" {
		r := c.try(ctx, c.Echo, true, new(atomic.Bool))
		if !r.Answered && r.Rang && !r.noG711 {
			return append(all, failed("audio", nameOf(c.Echo)+" rings and does not answer", "name an echo test with --echo"))
		} else if !r.Answered || r.noG711 {
			return append(all, r.reached("audio"))
		}
		return append(all, r.audio(true)...)
	}
	results = slices.DeleteFunc(results, func(r result) bool { return !r.Answered || r.noG711 })
	if len(results) == 0 {
		return append(all, skipped("audio", "no call with audio was answered", "answer a phone during the check, or name the PBX's echo test with --echo"))
	}
	for _, r := range results {
		all = append(all, r.audio(false)...)
	}
	return all
}

// ring calls all agents at once.
func (c Check) ring(ctx context.Context, uris []string) []result {
	var enough atomic.Bool
	listen := c.Echo == ""
	enough.Store(!listen)
	results := each(uris, func(uri string) result { return c.try(ctx, uri, listen, &enough) })
	for i, r := range results {
		if r.Refusal.busy() && !r.Rang && len(uris) > 1 { // perhaps with our call to its ring group
			results[i] = c.try(ctx, r.uri, listen, &enough)
		}
	}
	return results
}

// try calls a URI. Once enough is set, no further phone needs to be answered.
func (c Check) try(ctx context.Context, uri string, listen bool, enough *atomic.Bool) result {
	r := result{uri: uri}
	if ctx.Err() != nil {
		return r
	}
	if r.Progress = follow(ctx, c.Phone.Dial(uri, true), listen, enough); r.Refusal.noCodec() {
		briefly := new(atomic.Bool)
		briefly.Store(true)
		r.Progress, r.noG711 = follow(ctx, c.Phone.Dial(uri, false), false, briefly), true
	}
	return r
}

// follow hangs up when a call has shown all that it can.
func follow(ctx context.Context, call Call, listen bool, enough *atomic.Bool) Progress {
	defer call.HangUp()
	var p Progress
	for since := time.Now(); ; {
		before := p
		p = call.Progress()
		if p.rangFor = before.rangFor; before.Rang && !before.Answered {
			p.rangFor = time.Since(since)
		}
		if p.Answered != before.Answered || p.Rang != before.Rang {
			since = time.Now()
		}
		if p.twoWay() {
			enough.Store(true)
		}
		if p.lasted = time.Since(since); p.lasted >= p.patience(listen, enough.Load()) {
			return p
		}
		select {
		case <-ctx.Done():
			return p
		case <-time.After(pollInterval):
		}
	}
}

// patience is how long a call may stay unanswered, ringing or answered.
func (p Progress) patience(listen, enough bool) time.Duration {
	switch {
	case p.Ended, p.Answered && (!listen || p.twoWay()):
		return 0
	case p.Answered && p.Packets > 0:
		return listenTimeout
	case p.Answered:
		return responseTimeout
	case !enough && (p.Rang || p.Early):
		return ringTimeout
	case p.Rang:
		return minRing
	}
	return responseTimeout
}
