package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/p2p"
	"bellwether/appliance/trust/identity"
)

const (
	aboutRingBackups = "At a PN, the backup has the ring's subscribers, dial plan, voicemail and call records, and this PN's\n" +
		"settings and certificates. Each PN has a key of its own."
	aboutRingRestores = "A ring's backup is restored at a running PN of a ring with the same domain, which may be new. That adds\n" +
		"what the ring lacks, and overwrites nothing. --node-only makes a bare machine the PN that made the backup.\n\n" +
		"--user adds what one user lacks, in a cluster or a ring that runs, and changes nobody else."
)

var (
	errOtherPN       = errors.New("the key is not that of the PN that made the backup")
	errClusterBackup = errors.New("the backup is a cluster's, and this is a PN; to move subscribers into a ring, use 'bellwether subscriber import'")
)

func ringContents(subscribers int) string {
	return counted(subscribers, "subscriber") + ", the dial plan and the PN's settings"
}

func (a *app) printRingManifest(m backup.Manifest) {
	a.printItem("Ring", m.Cluster)
	a.printItem("Made", fmt.Sprintf("%s on PN %s, version %s", stamp(m.Made), m.Node, m.Version))
	a.printItem("Holds", ringContents(m.Subscribers))
	if a.printContents(m.Contents); m.Incremental {
		a.printItem("Needs", "the later backups in its folder")
	}
}

// restoreRing restores a backup that is a ring's, or is given to a PN.
func (a *app) restoreRing(ctx context.Context, b backup.Backup, nodeOnly bool, to newAddresses, f consent) error {
	switch {
	case b.Ring == nil:
		return errClusterBackup
	case to != newAddresses{}:
		return usagef("the addresses are for a cluster's node; for a PN at another address, use 'bellwether pn join'")
	}
	if nodeOnly {
		run, err := a.planPNRestore(b)
		if err != nil {
			return err
		}
		return a.runRestore(ctx, f, restorePlan{Manifest: b.Manifest}, run)
	}
	pn := p2p.Client{Dir: a.pnHome()}
	if pn.Dir == "" {
		return fmt.Errorf("the backup is a ring's, and no PN is here; run 'bellwether pn found %s' or 'pn join' first, name a PN with --dir, or give --node-only", clean(b.Ring.Domain))
	}
	users, err := pn.PlanRestore(ctx, b, "")
	if err != nil {
		return err
	}
	if !a.json {
		a.printRingManifest(b.Manifest)
		a.printItem("Adds", counted(len(users.Returning), "subscriber")+", and the trunks, routes, mailboxes, messages, attendants and",
			"call records that the ring lacks, also those removed after "+stamp(b.Manifest.Made))
		a.printRestoredUsers(&users)
		a.printItem("Keeps", "all that the ring has, with its passwords and PINs")
		if b.Expired > 0 {
			a.printItem("Loses", counted(b.Expired, "message")+" of the backup whose retention has ended")
		}
	}
	run := a.warningOfDeadEnds(ctx, pn.Admin, func() error { return pn.Restore(ctx, b, a.backupProgress()) })
	return a.runRestore(ctx, f, restorePlan{b.Manifest, backup.Access{Users: &users}}, a.repeatable(run))
}

func (a *app) planPNRestore(b backup.Backup) (run func() error, _ error) {
	dir := cmp.Or(a.pnHome(), pnDir())
	if a.socket != "" {
		dir = filepath.Dir(a.socket)
	}
	if _, err := p2p.Load(dir); !errors.Is(err, p2p.ErrNoPN) {
		return nil, cmp.Or(err, fmt.Errorf("%s has a PN already; restore without --node-only, or name another --dir", dir))
	}
	if !a.json {
		a.printItem("Plan", fmt.Sprintf("%s gets the settings and certificates of PN %s;", dir, b.Manifest.Node), "users and voicemail come from the other PNs")
		a.printItem("Lacks", b.Manifest.Contents.Lacks...)
	}
	return func() error {
		if err := b.SettlePN(dir); err != nil {
			return err
		}
		start := "bellwether pn run --dir " + clean(dir)
		if a.packaged() && dir == p2p.DefaultDir {
			start = "systemctl enable --now bellwether-pn"
		}
		_, err := fmt.Fprintln(a.err, "done; start it:", start)
		return cmp.Or(identity.GiveBack(dir), err)
	}, nil
}
