package cli

import (
	"context"

	"bellwether/appliance/ops/setup"
	"bellwether/tui/wizard"
)

// setUpPN carries out the wizard's answers for a ring.
func (a *app) setUpPN(ctx context.Context, answers wizard.Answers) error {
	s, err := setup.Job{File: a.config, Answers: answers, Say: a.progress}.ApplyRing(ctx)
	if err != nil {
		return err
	}
	a.progress("PN %s serves the phones of %s at %s.", s.Peer(), s.Ring.Domain, s.SIP())
	if a.json {
		return a.print(map[string]any{"domain": s.Ring.Domain, "address": s.Peer(), "sip": s.SIP(), "dir": setup.PNDir})
	}
	next := nextUser
	if s.Bootstrap == "" { // it has made the CA
		next += "  sudo bellwether pn token\n    (another machine joins with it, in its own wizard)\n"
	}
	return a.printLine("\nNext:\n%s  sudo bellwether\n    (shows the ring)", next)
}
