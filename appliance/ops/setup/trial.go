package setup

import (
	"errors"
	"os"
	"time"
)

// Trial is how long a setup waits to be confirmed. A service address that is somebody
// else's after all, as that of a router which did not answer, may cut its operator off; so
// systemd keeps the time, and not the terminal.
const Trial = 120 * time.Second

const (
	revertUnit = "bellwether-revert"
	takenBack  = ".reverted" // ends the name of the configuration then
)

func arm() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	disarm()
	return run("systemd-run", "--collect", "--unit", revertUnit, "--on-active", Trial.String(), "--timer-property", "AccuracySec=1s", self, "setup", "--revert")
}

func disarm() { _ = run("systemctl", "stop", revertUnit+".timer") } // there may be none

// Revert stops the node and keeps it from starting. Its data stay.
func Revert(file string) error {
	if err := os.Rename(file, file+takenBack); err != nil {
		return err
	}
	defer disarm()
	return run("systemctl", "stop", Unit)
}

// Reverted reports whether that was done.
func Reverted(file string) bool {
	_, there := os.Lstat(file)
	_, back := os.Lstat(file + takenBack)
	return there != nil && back == nil
}

// Confirm keeps a setup, also one that was taken back.
func Confirm(file string) error {
	if os.Geteuid() != 0 {
		return errors.New("only root can confirm a setup; run this with sudo")
	}
	disarm()
	if Reverted(file) {
		if err := os.Rename(file+takenBack, file); err != nil {
			return err
		}
	}
	if _, err := os.Lstat(file); err != nil {
		return errors.New("there is no setup to confirm; run 'bellwether setup'")
	}
	return start()
}
