// Package profile says where a process spends its time and memory, in the format of
// pprof (https://github.com/google/pprof), which "go tool pprof" reads.
//
// It does not read profiles, and keeps none. Profiles name functions of the program
// and hold nothing of its users.
package profile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/pprof"
	"time"
)

// ErrBusy means that somebody else is taking a profile of the CPU.
var ErrBusy = errors.New("a CPU profile of this process is being taken already")

// Take returns a profile of this process: cpu, of the time d from now, or what it
// holds at the moment: heap, goroutine. mutex is the waiting for locks during d, added to
// that of earlier mutex profiles.
func Take(ctx context.Context, kind string, d time.Duration) ([]byte, error) {
	var out bytes.Buffer
	if kind == "cpu" {
		if err := pprof.StartCPUProfile(&out); err != nil {
			return nil, ErrBusy
		}
		defer pprof.StopCPUProfile()
		select {
		case <-time.After(d):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		pprof.StopCPUProfile()
		return out.Bytes(), nil
	}
	p := pprof.Lookup(kind)
	if p == nil {
		return nil, fmt.Errorf("there is no profile %q", kind)
	}
	if kind == "mutex" {
		if err := watchLocks(ctx, d); err != nil {
			return nil, err
		}
	}
	if kind == "heap" {
		runtime.GC() // else it shows what was there at the last collection
	}
	if err := p.WriteTo(&out, 0); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}
