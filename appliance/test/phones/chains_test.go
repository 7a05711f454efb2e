//go:build interop

package phones

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/sim/chain"
)

// chainsInOffice share a cluster, its phones, and the wait for the last timer.
const chainsInOffice = 10

var chainPace = chain.Pace{Slack: 2 * time.Second, Listen: 600 * time.Millisecond, Patience: 4 * time.Second}

type namedScript struct {
	chain.Script
	name  string
	whole bool // no action may be skipped
}

// TestAsteriskKeptChains plays the scripts of testdata/chains, or those that CHAIN_SCRIPTS matches, with the equipment.
func TestAsteriskKeptChains(t *testing.T) {
	files, err := filepath.Glob(cmp.Or(os.Getenv("CHAIN_SCRIPTS"), "testdata/chains/*.txt"))
	if len(files) == 0 {
		t.Fatalf("found no script: %v", err)
	}
	var scripts []namedScript
	for _, file := range files {
		text, errRead := os.ReadFile(file)
		script, err := chain.Parse(string(text))
		must(t, errors.Join(errRead, err))
		script.Site = script.Site.With(equipment)
		scripts = append(scripts, namedScript{script, strings.TrimSuffix(filepath.Base(file), ".txt"), true})
	}
	playChains(t, scripts)
}

// TestAsteriskRandomChains draws CHAINS chains, from the seed SIM_SEED on.
func TestAsteriskRandomChains(t *testing.T) {
	n, errChains := strconv.ParseUint(cmp.Or(os.Getenv("CHAINS"), "3"), 10, 32)
	first, errSeed := strconv.ParseUint(cmp.Or(os.Getenv("SIM_SEED"), "1"), 10, 63)
	must(t, errors.Join(errChains, errSeed))
	var scripts []namedScript
	for seed := first; seed < first+n; seed++ {
		scripts = append(scripts, namedScript{Script: chain.DrawFor(seed, equipment, chainPace), name: fmt.Sprint("seed=", seed)})
	}
	playChains(t, scripts)
}

// playChains runs as many offices at once as -parallel allows. A wrong chain leaves the rest to a new office.
func playChains(t *testing.T, all []namedScript) {
	for scripts := range slices.Chunk(all, chainsInOffice) {
		t.Run("from "+scripts[0].name, func(t *testing.T) {
			t.Parallel()
			for before := 0; len(scripts) > 0 && len(scripts) != before; {
				before = len(scripts)
				t.Run("office", func(t *testing.T) { newChainStage(t).playAll(&scripts) })
			}
		})
	}
}

// playAll takes scripts from a list, until one goes wrong.
func (s *chainStage) playAll(scripts *[]namedScript) {
	for len(*scripts) > 0 {
		next := (*scripts)[0]
		*scripts = (*scripts)[1:]
		s.play(next)
	}
	<-time.After(chain.LastTimer)
	must(s.t, s.Leftovers())
	for name, u := range s.users {
		if lines := u.lines(); len(lines) > 0 {
			s.t.Errorf("after the last chain %s has the calls %+v", name, lines)
		}
	}
}

func (s *chainStage) play(script namedScript) {
	t, pace := s.t, chainPace
	must(t, s.Provision(script.Site))
	s.ladder()
	s.Since, pace.Trace = time.Now(), s.note
	r := chain.Play(script.Script, s, pace)
	if r.Err == nil && script.whole && len(r.Done) < len(script.Actions) {
		r.Err = errors.New("only these actions are possible")
	}
	e2e.Progress("    %s: %d actions in %.0f s, right: %t", script.name, len(r.Done), time.Since(s.Since).Seconds(), r.Err == nil)
	if r.Err == nil {
		must(t, s.Clear(script.Site))
		return
	}
	script.Actions = r.Done
	report := fmt.Sprintf("# %s\n%v", strings.ReplaceAll(r.Err.Error(), "\n", "\n# "), script.Script)
	if dir := os.Getenv("CHAIN_KEEP"); dir != "" {
		writeFile(t, dir, script.name+".txt", report)
		writeFile(t, dir, script.name+".ladder", s.ladder())
		for _, a := range s.asterisks {
			writeFile(t, dir, script.name+"."+strings.Fields(a.Name)[1], a.Output())
		}
	}
	t.Fatalf("%s:\n%s", script.name, report)
}
