// Command testrun runs the tests for the Makefile, at the top of the tree.
//
//	testrun TARGET...   test, starved, ci, integration or soak
//	testrun report      summarises the output of go test -json
//
// PKG limits the packages, and TESTFLAGS go to go test. PART is the one part of the soak to run,
// and BASE the commit from which ci counts changes. Package tier says where a test belongs.
//
// It fails if a test has failed or was skipped, or if one that was selected has not run.
package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
)

var goCommand = cmp.Or(os.Getenv("GO"), "go")

func main() {
	err := dispatch(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "testrun:", err)
		os.Exit(1)
	}
}

func dispatch(args []string) error {
	switch {
	case len(args) == 0:
		return errors.New("name a target: test, starved, ci, integration or soak")
	case args[0] == "exec":
		return execTests(args[1:])
	case args[0] == "report":
		r := newReport(os.Stdout, true)
		r.read(os.Stdin)
		return r.finish()
	}
	return runTargets(args)
}

func runTargets(targets []string) error {
	steps, makes, err := plan(targets, os.Getenv("PART"))
	if err != nil {
		return err
	}
	patterns := cmp.Or(os.Getenv("PKG"), "./...")
	dirs, err := folders(patterns)
	if err != nil {
		return err
	}
	var changed []string
	if slices.Contains(targets, "ci") {
		changed, err = changedFiles(os.Getenv("BASE"))
		if err != nil {
			return fmt.Errorf("BASE must name the commit before your changes, as in BASE=main: %w", err)
		}
	}
	tests, err := load(os.DirFS("."), dirs, changed)
	if err != nil {
		return err
	}
	r := newReport(os.Stdout, hasTestFlag("-v"))
	interrupted := make(chan os.Signal, 1) // the terminal sends it to the step too, which cleans up
	signal.Notify(interrupted, os.Interrupt)
	for _, s := range steps {
		r.check(s.name, s.run(tests, r))
		if len(interrupted) > 0 {
			return errors.New("interrupted")
		}
	}
	for _, args := range makes {
		if patterns == "./..." && len(args) > 0 && len(interrupted) == 0 {
			r.check("make "+strings.Join(args, " "), command(nil, "make", append(args, "-k")...).Run())
		}
	}
	return r.finish()
}

// plan returns the steps of the targets, and the arguments of each make that follows them.
func plan(targets []string, part string) (steps []step, makes [][]string, err error) {
	for _, target := range targets {
		switch target {
		case "test", "starved":
			steps = append(steps, quickSteps(target == "starved")...)
		case "ci", "integration":
			steps = append(steps, furtherSteps(target == "ci")...)
		case "soak":
			for i, p := range parts {
				if part == "" || part == strconv.Itoa(i+1) {
					steps, makes = append(steps, soakSteps(i)...), append(makes, p.make)
				}
			}
			if steps == nil {
				return nil, nil, fmt.Errorf("PART is %q, but the soak has the parts 1 to %d", part, len(parts))
			}
		default:
			return nil, nil, fmt.Errorf("no target %q", target)
		}
	}
	return steps, makes, nil
}

// command returns a command that prints where we do, and has env beside our environment.
func command(env []string, name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), os.Stdout, os.Stderr
	return cmd
}

func output(name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", cmd, err)
	}
	return string(out), nil
}
