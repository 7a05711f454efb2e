package setup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/durable"
	"bellwether/appliance/sys/smallfile"
	"bellwether/appliance/trust/identity"
	"bellwether/tui/wizard"
)

// Unit is the service of a node.
const Unit = "bellwether.service"

// Possible returns why this machine cannot be set up, with a configuration at file.
func Possible(file string) error {
	if _, err := os.Lstat(file); err == nil {
		return fmt.Errorf("this node is already set up; 'bellwether check' checks %s; remove that file to start over", file)
	}
	if run("systemctl", "cat", Unit) != nil {
		return errors.New("setup needs the Debian package, under systemd; without them write a configuration as docs/reference/installation.md shows")
	}
	if os.Geteuid() != 0 {
		return errors.New("only root can set a node up; run 'sudo bellwether setup'")
	}
	if HasPN() {
		return errors.New("this machine is already a PN; run 'bellwether pn leave' to remove it from its ring, then start over")
	}
	if run("systemctl", "is-active", Unit) == nil {
		return errors.New("a node is running here; stop it with 'systemctl stop bellwether' to start over")
	}
	return nil
}

// Job is a setup that is to be carried out.
type Job struct {
	File    string // of the configuration
	Answers wizard.Answers
	Trial   bool // it has to be confirmed
	// Certify founds a cluster, or with a token joins one.
	Certify func(cfg *config.Config, token string) error
	// Started, if not nil, is the last step, when the service runs.
	Started func(*config.Config) error
	Say     func(format string, args ...any)
}

// Apply returns when the node runs.
func (j Job) Apply() (cfg *config.Config, err error) {
	text := Config(j.Answers)
	if cfg, err = config.Parse(j.File, text); err != nil {
		return nil, err
	}
	held, err := identity.Hold(filepath.Dir(j.File))
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w; wait for the other setup", filepath.Dir(j.File), err)
	}
	defer held.Close()
	if err := Possible(j.File); err != nil { // as it was before the questions
		return nil, err
	}
	aside, err := setAside(cfg.Node.DataDir)
	if err != nil {
		return nil, err
	}
	forbid, err := permitUnits(j.Answers)
	if err == nil {
		err = j.steps(cfg, text)
	}
	if err != nil {
		forbid()
		disarm()
		_ = run("systemctl", "stop", Unit) // it may never have begun
		_ = run("systemctl", "reset-failed", Unit)
		return nil, errors.Join(err, os.RemoveAll(j.File), putBack(cfg.Node.DataDir, aside))
	}
	if os.Remove(aside) != nil { // unless it is empty
		j.Say("The data of an earlier node is in %s.", aside)
	}
	return cfg, os.RemoveAll(j.File + takenBack)
}

func (j Job) steps(cfg *config.Config, text []byte) error {
	a := j.Answers
	if a[certificate] == imported {
		if err := cmp.Or(install(a[certificateFile], importedCertificate), install(a[keyFile], importedKey)); err != nil {
			return fmt.Errorf("import the certificate: %w", err)
		}
	}
	if err := cmp.Or(j.Certify(cfg, a[token]), identity.GiveBack(cfg.Node.DataDir)); err != nil {
		return err
	}
	if j.Trial {
		if err := arm(); err != nil {
			return err
		}
	}
	if err := durable.WriteFile(j.File, text, 0o640); err != nil {
		return fmt.Errorf("write %s: %w; fix that, then run this again", j.File, err)
	}
	j.Say("%s is written; starting the node ...", j.File)
	err := start()
	if err == nil && j.Started != nil {
		err = cmp.Or(j.Started(cfg), run("systemctl", "enable", Unit))
	}
	if err != nil || a[administrator] == "root" {
		return err
	}
	if err := run("/usr/sbin/usermod", "--append", "--groups", "bellwether", "--", a[administrator]); err != nil {
		j.Say("The administrator needs sudo: %v", err) // no reason to undo a node that votes
	}
	return nil
}

func start() error {
	if run("systemctl", "start", Unit) != nil {
		return errors.New("the node does not start; 'journalctl -u bellwether' says why")
	}
	return nil
}

func install(from, to string) error {
	b, err := smallfile.Read(from)
	if err != nil {
		return err
	}
	return durable.WriteFile(to, b, 0o600)
}

func run(command ...string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, bytes.TrimSpace(out))
	}
	return nil
}

// ofANode is what in a data directory belongs to one life of a node.
var ofANode = []string{"ca", "pki", "raft", "store", "schema", identity.MembersFile, "backup.key", "sip.pem", "sip.key"}

// setAside moves that into a new folder there.
func setAside(dir string) (aside string, err error) {
	if aside, err = os.MkdirTemp(dir, "before-setup-"); err != nil {
		return "", fmt.Errorf("%w; fix that, then run this again", err)
	}
	if err := move(dir, aside); err != nil {
		return "", errors.Join(err, move(aside, dir), os.Remove(aside))
	}
	return aside, nil
}

// putBack removes what was made since, and undoes setAside.
func putBack(dir, aside string) (err error) {
	for _, name := range ofANode {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	return errors.Join(err, move(aside, dir), os.Remove(aside))
}

func move(from, to string) error {
	for _, name := range ofANode {
		if err := os.Rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}
