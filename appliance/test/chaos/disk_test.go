//go:build integration || soak

package chaos

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"bellwether/appliance/lab/localcluster"
)

// The folders of a node's data directory that nothing works without.
const (
	journal = "store"
	raftLog = "raft"
)

const diskSize = "64M"

// mount makes a small disk at a folder: one that can be stalled, or a part of the
// memory, for which nothing is needed. It is there only in the mount namespace of
// this process and those that it starts, and goes with them.
func mount(folder string, stalls bool) error {
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	if !stalls {
		return sh("mount -t tmpfs -o size=" + diskSize + " tmpfs " + folder)
	}
	image := folder + ".disk"
	for _, line := range []string{
		"truncate -s " + diskSize + " " + image,
		"mkfs.ext4 -q -m 0 -F " + image,
		"mount -o loop,noatime " + image + " " + folder,
	} {
		if err := sh(line); err != nil {
			return err
		}
	}
	return os.Remove(filepath.Join(folder, "lost+found"))
}

// fillDisk writes into a folder of a node that is a disk of its own until
// nothing more fits, and makes room again.
func (b *bed) fillDisk(i int, folder string) fault {
	n := b.Nodes[i]
	file := filepath.Join(n.DataDir(), folder, "ballast")
	free := func(context.Context) error {
		if err := os.Remove(file); !errors.Is(err, os.ErrNotExist) {
			return err
		}
		return nil
	}
	return fault{
		kind: "disk of " + folder,
		name: fmt.Sprintf("disk of the %s of %s", folder, n.Name),
		parts: []part{{"full", func(ctx context.Context) error {
			if err := fill(file); err != nil || folder != raftLog {
				return err
			}
			return b.press(ctx, i)
		}}, {"free", free}},
		heal: free,
	}
}

// press lets the cluster write into its log, which a node whose disk is full takes in its reserve.
func (b *bed) press(ctx context.Context, i int) error {
	pids := b.Nodes[i].Processes("front")
	for n := range 100 {
		if _, err := b.Nodes[i].Admin.Set(ctx, "ha.takeovers_per_hour", strconv.Itoa(999+n%2)); err != nil {
			return err
		}
	}
	if !slices.Equal(pids, b.Nodes[i].Processes("front")) {
		return fmt.Errorf("the front process of %s has ended in spite of its reserve", b.Nodes[i].Name)
	}
	return nil
}

// fill writes a file that takes all the room there is.
func fill(name string) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	block := make([]byte, 64<<10)
	for size := len(block); size > 0 && err == nil; {
		if _, err = f.Write(block[:size]); errors.Is(err, syscall.ENOSPC) {
			size, err = size/2, f.Sync()
		}
	}
	if errors.Is(err, syscall.ENOSPC) {
		err = nil
	}
	return errors.Join(err, f.Close())
}

// stallDisk lets every write into a folder of a node that is a disk of its own
// wait.
func (b *bed) stallDisk(i int, folder string) fault {
	n := b.Nodes[i]
	dir := filepath.Join(n.DataDir(), folder)
	stalled := false
	thaw := func(context.Context) error {
		if !stalled {
			return nil
		}
		stalled = false
		return sh("fsfreeze -u " + dir)
	}
	return fault{
		kind: "disk of " + folder,
		name: fmt.Sprintf("disk of the %s of %s", folder, n.Name),
		parts: []part{
			{"stalled", func(ctx context.Context) error {
				stalled = true
				if err := sh("fsfreeze -f " + dir); err != nil {
					return err
				}
				if folder != raftLog {
					// A journal stalls only at its next write. Without these the first
					// one may come from a call that is to find the cluster recovered.
					return b.crowd.Refresh(ctx)
				}
				return b.noticed(ctx, n) // what that costs begins only then
			}},
			{"goes on", thaw},
		},
		heal: thaw,
	}
}

// noticed waits until a node has seen that its log hangs.
func (b *bed) noticed(ctx context.Context, n *localcluster.Node) error {
	const line = "controller disk is slow"
	ctx, cancel := context.WithTimeout(ctx, backWithin)
	defer cancel()
	before, err := os.ReadFile(n.LogFile())
	for log := before; err == nil && bytes.Count(log, []byte(line)) == bytes.Count(before, []byte(line)); log, err = os.ReadFile(n.LogFile()) {
		if err := wait(ctx, 10*time.Millisecond); err != nil {
			return fmt.Errorf("%s does not see that its log hangs: %w", n.Name, err)
		}
	}
	return err
}
