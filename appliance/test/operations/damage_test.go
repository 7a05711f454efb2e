//go:build integration || soak

package operations

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// The damage is to the disk of n1, which has the active workers.

func whileStopped(damage func(*office)) func(*office) {
	return func(o *office) {
		o.must(o.Stop())
		damage(o)
		o.must(o.Start())
		o.settle()
	}
}

// edit changes the last file that matches a pattern.
func (o *office) edit(pattern string, change func([]byte) []byte) {
	names, _ := filepath.Glob(filepath.Join(o.Node("n1").DataDir(), pattern))
	name := names[len(names)-1]
	content, err := os.ReadFile(name)
	o.must(errors.Join(err, os.WriteFile(name, change(content), 0o600), os.RemoveAll(o.Node("n1").RunDir())))
}

const journal = "store/journal-????????????????"

func middle(b []byte) int { return len(bytes.TrimRight(b, "\x00")) / 2 }

func cutJournal(o *office) { o.edit(journal, func(b []byte) []byte { return b[:middle(b)] }) }

func flipJournalBit(o *office) {
	o.edit(journal, func(b []byte) []byte { b[middle(b)] ^= 1; return b })
}

func cutRaftLog(o *office) { o.edit("raft/raft.db", func(b []byte) []byte { return b[:16<<10] }) }

func deleteFolders(names ...string) func(*office) {
	return func(o *office) {
		for _, name := range names {
			o.must(os.RemoveAll(filepath.Join(o.Node("n1").DataDir(), name)))
		}
	}
}

func (o *office) awaitText(want string, text func() string) {
	o.t.Helper()
	o.await(func() error {
		if got := text(); !strings.Contains(got, want) {
			return fmt.Errorf("%q is not in %s", want, got)
		}
		return nil
	})
}

func (o *office) awaitAlarm(code string) {
	o.t.Helper()
	o.awaitText(code, func() string {
		status, err := o.desk().Admin.Status(o.t.Context())
		return fmt.Sprint(status.Alarms, err)
	})
}

func alarmsOfCutJournal(o *office) {
	cutJournal(o)
	o.must(o.Start())
	o.awaitAlarm("records_lost")
}

func refusesCutRaftLog(o *office) {
	cutRaftLog(o)
	o.must(o.Start())
	o.awaitText("bellwether backup restore", func() string { return o.Node("n1").LogTail(20) })
}

func fillDisk(o *office) {
	dir := o.Node("n1").DataDir()
	whileStopped(func(o *office) {
		o.must(errors.Join(os.Rename(dir, dir+".disk"), os.Mkdir(dir, 0o700), syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=200m")))
		o.t.Cleanup(func() { o.must(syscall.Unmount(dir, syscall.MNT_DETACH)) })
		o.must(exec.Command("cp", "-a", dir+".disk/.", dir).Run())
	})(o)
	if err := os.WriteFile(filepath.Join(dir, "filler"), make([]byte, 200<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		o.t.Fatalf("the disk is not full: %v", err)
	}
	o.awaitAlarm("disk_full")
	o.diskFull = true
}
