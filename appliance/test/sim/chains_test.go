//go:build !race || soak

package sim

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/appliance/test/sim/chain"
)

// wholeMessages has the ladder of a chain show them, in place of their first lines.
var wholeMessages = os.Getenv("CHAIN_TRACE") == "sip"

var chainPace = chain.Pace{Slack: time.Second, Listen: 400 * ms}

// playChain plays a script in a new office, and returns what has come of it, and what the parties and the nodes have seen.
func playChain(t *testing.T, script chain.Script) (r chain.Result, ladder string) {
	inBubble(t, func(t *testing.T, story *story) {
		s, pace := newChainStage(t, story, script.Site, uint64(len(script.Actions))), chainPace
		story.nextFault()
		story.nextFault()
		pace.Trace = s.note
		defer func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			ladder = strings.Join(s.ladder, "\n") + "\n"
			if os.Getenv("CHAIN_TRACE") != "" {
				ladder += story.String()
			}
			if t.Failed() {
				t.Logf("\n%v\n%s", script, ladder)
			}
		}()
		r = chain.Play(script, s, pace)
		if r.Err == nil {
			time.Sleep(lingerAfter(r.Done))
			r.Err = s.storedCalls()
		}
	})
	return r, ladder
}

// wantChain reports the script of a chain that goes wrong, made as small as it can be if shrink is set.
func wantChain(t *testing.T, script chain.Script, shrink bool) chain.Result {
	r, ladder := playChain(t, script)
	if r.Err == nil {
		if os.Getenv("CHAIN_TRACE") != "" {
			t.Logf("\n%v\n%s", script, ladder)
		}
		return r
	}
	failure := r
	if script.Actions = r.Done; shrink {
		script, failure = chain.Shrink(script, r, func(smaller chain.Script) (again chain.Result) {
			tries := 1
			if slices.ContainsFunc(smaller.Actions, func(a chain.Action) bool { return a.Fault != nil }) {
				tries = 3
			}
			for seen := ""; tries > 0 && again.Err == nil; tries-- {
				again, seen = playChain(t, smaller)
				if again.Err != nil && again.At == r.At {
					ladder = seen
				}
			}
			return again
		})
	}
	report := fmt.Sprintf("# %s\n%v", strings.ReplaceAll(failure.Err.Error(), "\n", "\n# "), script)
	if dir := os.Getenv("CHAIN_KEEP"); dir != "" {
		name := filepath.Join(dir, strings.TrimSuffix(filepath.Base(t.Name()), ".txt"))
		if err := errors.Join(os.WriteFile(name+".txt", []byte(report), 0o644), os.WriteFile(name+".ladder", []byte(ladder), 0o644)); err != nil {
			t.Error(err)
		}
		ladder = ""
	}
	t.Errorf("\n%s\n%s", report, ladder)
	return r
}

// TestKeptChains plays the scripts of testdata/chains, or those that CHAIN_SCRIPTS matches. None may skip an action.
//
//test:long -run ^office
func TestKeptChains(t *testing.T) {
	pattern := cmp.Or(os.Getenv("CHAIN_SCRIPTS"), "testdata/chains/*.txt")
	files, err := filepath.Glob(pattern)
	if len(files) == 0 {
		t.Fatalf("no script matches %s: %v", pattern, err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			t.Parallel()
			text, errRead := os.ReadFile(file)
			script, err := chain.Parse(string(text))
			if err = errors.Join(errRead, err); err != nil {
				t.Fatal(err)
			}
			if r := wantChain(t, script, os.Getenv("CHAIN_SHRINK") != ""); r.Err == nil && len(r.Done) < len(script.Actions) {
				t.Errorf("only these actions are possible: %v", r.Done)
			}
		})
	}
}

// playChains plays the chains of some seeds, and returns the pairs of actions that have not occurred.
func playChains(t *testing.T, draw func(uint64, chain.Faults, chain.Pace) chain.Script, first, n uint64) (missing []chain.Pair) {
	var mu sync.Mutex
	missing = chain.AllPairs()
	t.Run("chains", func(t *testing.T) {
		for seed := first; seed < first+n; seed++ {
			t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
				t.Parallel()
				done := chain.Pairs(wantChain(t, draw(seed, chainFaults(), chainPace), os.Getenv("CHAIN_SHRINK") != "").Done)
				mu.Lock()
				defer mu.Unlock()
				missing = slices.DeleteFunc(missing, func(p chain.Pair) bool { return slices.Contains(done, p) })
			})
		}
	})
	return missing
}

//test:long
func TestFixedChains(t *testing.T) { playChains(t, chain.Draw, 1, 30) }

//test:long
func TestFixedChainsWithOperator(t *testing.T) { playChains(t, chain.DrawWithOperator, 1, 12) }
