package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"bellwether/appliance/lab/ringdemo"
)

// ringDemo is demo --p2p; with tui it shows the ring.
func (a *app) ringDemo(ctx context.Context, d time.Duration, tui bool) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the program: %w", err)
	}
	ctx, _, progress, end := a.attended(ctx)
	defer end()
	o := ringdemo.Options{Binary: self, Version: a.hooks.Version, For: d, Progress: progress}
	if tui {
		o.Show = showPN
	}
	r, err := ringdemo.Run(ctx, o)
	if err != nil {
		return err
	}
	if a.json {
		err = a.print(r)
	} else {
		for _, failure := range r.Failures {
			err = a.printLine("%s", failure)
		}
		if r.HangUpsLost > 0 {
			err = errors.Join(err, a.printLine("%d further calls were answered and had sound, but their hang-up was lost with the phone's own PN.", r.HangUpsLost))
		}
		err = errors.Join(err, a.printLine("Calls: %d succeeded, %d failed. Registrations lost: %d.", r.CallsOK, r.CallsFailed, r.RegistrationsLost))
	}
	if r.RegistrationsLost > 0 {
		return fmt.Errorf("%d phones could not be reached after the kill", r.RegistrationsLost)
	}
	return err
}
