package e2e

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"sync"
)

// Password is for every subscriber of a test. No log may contain it.
const Password = "pa55word"

var (
	secrets sync.Map // keys are lower-case hex
	hexRun  = regexp.MustCompile(`[0-9a-fA-F]{32,}`)
)

// AddSecrets names values, such as HA1, K and OPc in hex, that no log may contain.
func AddSecrets(values ...string) {
	for _, v := range values {
		secrets.Store(strings.ToLower(v), true)
	}
}

// Search returns an error with an excerpt if text, a log or the output of a
// command, shows a data race, a panic or a secret. source says whose text it is.
func Search(source, text string) error {
	found := func(what string, at int) error {
		return fmt.Errorf("%s in %s:\n%.4000s", what, source, text[max(0, at-200):])
	}
	for _, bad := range []string{"DATA RACE", "panic:", "fatal error:", Password} {
		if at := strings.Index(text, bad); at >= 0 {
			return found(bad, at)
		}
	}
	for _, run := range hexRun.FindAllStringIndex(text, -1) {
		if _, secret := secrets.Load(strings.ToLower(text[run[0]:run[1]])); secret {
			return found("HA1 or key of a subscriber", run[0])
		}
	}
	return nil
}

func searchFile(name string) error {
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the node was never started
	}
	return errors.Join(err, Search(name, string(text)))
}
