//go:build integration || soak

package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"bellwether/appliance/lab/localring"
	"bellwether/appliance/test/e2e"
)

// storedPN is what pn.tar.gz holds. All but PNOnly is also in pn-backup.tar.
type storedPN struct {
	Phones    []account
	State     map[string]any
	Voicemail voicemail

	// Since 07e0b42.
	Services *services
	PNOnly   map[string]any `json:"pn_only"`
}

func TestStartsOnTheDirectoryOfAPN(t *testing.T) {
	eachStored(t, func(r *release) bool { return r.contents.PN != nil }, func(t *testing.T, r *release) {
		n, pn := r.newPN(t)
		_, err := output(exec.Command("tar", "-xzpf", filepath.Join(r.dir, "pn.tar.gz"), "--no-same-owner", "-C", filepath.Dir(pn.Dir)))
		check(t, err)
		check(t, pn.Run())
		if r.contents.PN.PNOnly != nil {
			n.wantOutput(t, r.contents.PN.PNOnly)
		}
		r.wantRing(t, n, pn)
		r.wantRollback(t, n, "pn-saved.yaml")
	})
}

func TestRestoresTheBackupOfARing(t *testing.T) {
	const restore = "backup restore --key pn-backup.key pn-backup.tar --yes"
	eachStored(t, (*release).hasFullBackups, func(t *testing.T, r *release) {
		n, pn := r.newPN(t)
		check(t, pn.Found(n.domain))
		n.mustRun(t, "backup verify --key pn-backup.key pn-backup.tar")
		n.mustRun(t, restore)
		r.wantRing(t, n, pn)
		for line, stored := range r.contents.PN.PNOnly {
			// A PN's name and site are shared records, which the PN at the same address gets back.
			out, restored := n.mustRun(t, line+" --json"), line == "pn list"
			if has := hasValues(out, stored, false) == nil; has != restored {
				t.Errorf("%s: the new ring prints what the old one did: got %t, want %t:\n%s", line, has, restored, out)
			}
		}

		check(t, pn.Stop())
		check(t, os.RemoveAll(pn.Dir))
		n.mustRun(t, restore+" --node-only")
		check(t, pn.Run())
		n.mustRun(t, restore) // no other PN has the shared records
		n.wantOutput(t, r.contents.PN.PNOnly)
	})
}

// newPN returns a PN without files, and a node whose commands and phones go to it. The PN has
// the domain and the address of the stored node, which stays down.
func (r *release) newPN(t *testing.T) (*node, *localring.PN) {
	n := r.unpack(t)
	pn := &localring.PN{Binary: n.binary, Flags: []string{"--address", localhost.String()}}
	pn.Dir = filepath.Join(e2e.Dir(t), "pn")
	n.pnDir = pn.Dir
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("end of the PN's log:\n%s", pn.LogTail())
		}
		check(t, pn.Stop())
	})
	return n, pn
}

// wantRing checks what a PN's directory and its backup both have.
func (r *release) wantRing(t *testing.T, n *node, pn *localring.PN) {
	t.Helper()
	stored := r.contents.PN
	n.wantOutput(t, stored.State)
	if stored.Services != nil {
		n.wantServices(t, *stored.Services)
	}
	n.wantAuthenticated(t, stored.Phones)
	r.awaitAudioFiles(t, stored.Voicemail, pn.Dir, pn.LogFile())
	n.wantVoicemail(t, stored.Voicemail)
}
