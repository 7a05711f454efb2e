//go:build integration || soak

package release

import (
	"os"
	"path/filepath"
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
