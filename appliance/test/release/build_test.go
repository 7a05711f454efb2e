//go:build soak

package release

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
)

const (
	previousRelease = "d82fe44" // where the rolling upgrades start
	refusedRelease  = "07e0b42" // the one before, which is refused as a running peer
	workingTree     = ""        // in place of a commit
)

func init() {
	fetchReleases = func(dir string) (err error) {
		for _, commit := range []string{previousRelease, refusedRelease, chunkRelease} {
			err = errors.Join(err, fetchRelease(commit, filepath.Join(dir, commit)))
		}
		return err
	}
}

func fetchRelease(commit, dir string) error {
	if _, err := output(exec.Command("git", "-C", "../../..", "archive", "-o", dir+".tar", commit)); err != nil {
		return fmt.Errorf("the upgrade test builds commit %s, so it needs a clone with the whole history (git fetch --unshallow): %w", commit, err)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if _, err := output(exec.Command("tar", "-xf", dir+".tar", "-C", dir)); err != nil {
		return err
	}
	_, err := output(exec.Command("go", "list", "-C", dir, "-deps", "./appliance/cmd/bellwether"))
	return err
}

func sourceOf(commit string) string {
	if commit == workingTree {
		return "../../.."
	}
	return filepath.Join(os.Getenv(insideVariable), commit)
}

// versionOf returns the version of a commit's package, such as 0.3.0.
func versionOf(t *testing.T, commit string) string {
	changelog := readFile(t, filepath.Join(sourceOf(commit), "packaging/debian/changelog"))
	return strings.Trim(strings.Fields(changelog)[1], "()")
}

// built holds the programs that build has made, by their commit.
var built = map[string]string{}

// build builds the program of a commit as make build does. It inherits GOFLAGS, and
// -trimpath keeps the source's directory out of the build cache's keys.
func build(t *testing.T, commit string) string {
	t.Helper()
	if path, ok := built[commit]; ok {
		return path
	}
	version, path := versionOf(t, commit), filepath.Join(e2e.Dir(t), "bellwether")
	e2e.Progress("building version %s", version)
	cmd := exec.Command("go", "build", "-C", sourceOf(commit), "-trimpath", "-buildvcs=false",
		"-ldflags", "-s -w -X main.version="+version, "-o", path, "./appliance/cmd/bellwether")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	_, err := output(cmd)
	check(t, err)
	built[commit] = path
	return path
}
