//go:build integration || soak

package release

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestANewBackupKeepsWhatTheReleaseStored(t *testing.T) {
	eachStored(t, anyRelease, func(t *testing.T, r *release) {
		n, file := r.unpack(t), filepath.Join(t.TempDir(), "new.tar")
		check(t, n.cluster.Start())
		check(t, n.cluster.WaitReady(hangContext(t)))
		n.mustRun(t, "backup create "+file)
		n.Kill()
		check(t, os.RemoveAll(n.DataDir()))
		n.mustRun(t, "backup restore --key backup.key --yes "+file)
		r.start(t, n)
		n.wantOutput(t, r.contents.NodeOnly)
		if s := r.contents.Services; s != nil {
			n.wantServices(t, *s)
		}
		if v := r.contents.Voicemail; v != nil {
			n.wantVoicemail(t, *v)
		}
	})
}

func TestRestoresOneUserOfTheBackup(t *testing.T) {
	eachStored(t, (*release).hasFullBackups, func(t *testing.T, r *release) {
		t.Run("into a cluster", func(t *testing.T) {
			n := r.unpack(t)
			r.start(t, n)
			n.restoreUser(t, "--key backup.key backup.tar", *r.contents.Voicemail)
			n.Kill()
			plan := string(n.mustRun(t, "backup restore --dry-run --key backup.key backup.tar"))
			if !strings.Contains(plan, "without password, SIM or services: "+r.contents.Voicemail.Mailbox) || !strings.Contains(plan, "heir") {
				t.Errorf("the plan of the whole restore is:\n%s", plan)
			}
		})
		t.Run("into a ring", func(t *testing.T) {
			n, pn := r.newPN(t)
			check(t, pn.Found(n.domain))
			n.mustRun(t, "backup restore --key pn-backup.key pn-backup.tar --yes")
			n.restoreUser(t, "--key pn-backup.key pn-backup.tar", r.contents.PN.Voicemail)
		})
	})
}

// restoreUser gives the number of a mailbox to another holder, and then back.
func (n *node) restoreUser(t *testing.T, backup string, v voicemail) {
	t.Helper()
	restore, remove := "backup restore --yes --user "+v.Mailbox+" "+backup, "user remove --yes "+v.Mailbox
	n.mustRun(t, remove)
	n.mustRun(t, "user add "+v.Mailbox)
	if out, err := n.run(t, restore); !strings.Contains(fmt.Sprint(string(out), err), "has another holder") {
		t.Errorf("the restore of a user whose number is taken prints %s, %v", out, err)
	}
	n.mustRun(t, remove)
	if out := n.mustRun(t, restore); !strings.Contains(string(out), "1 user, with the passwords of then: "+v.Mailbox) {
		t.Errorf("the plan is:\n%s", out)
	}
	n.wantVoicemail(t, v)

	n.mustRun(t, remove)
	n.mustRun(t, "user add heir")
	checkSoon(t, "the mailbox is given to another user", func() error {
		_, err := n.run(t, "voicemail restore --to heir "+v.Mailbox)
		return err
	})
	if out := n.mustRun(t, "voicemail show heir"); !strings.Contains(string(out), "Messages   1 of") {
		t.Errorf("the other user has:\n%s", out)
	}
}
