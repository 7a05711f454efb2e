//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/ops/backup"
	"bellwether/controller/api"
)

// dropRecords takes the store and the watermark off a node's simulated disk, and returns them.
func (n *node) dropRecords() (dropped map[string][]byte) {
	image, dir := n.host.Image(), n.cfg.Node.DataDir
	dropped = maps.Clone(image)
	isRecords := func(name string, _ []byte) bool {
		return strings.HasPrefix(name, dir+"/store/") || strings.HasPrefix(name, dir+"/raft/")
	}
	maps.DeleteFunc(image, isRecords)
	maps.DeleteFunc(dropped, func(name string, _ []byte) bool { return !isRecords(name, nil) })
	n.host.SetImage(image)
	return dropped
}

// restore works on real files, which it takes from the simulated disk and puts back.
func (n *node) restore(made api.Backup) { n.restoreWith(made, false) }

func (n *node) restoreWith(made api.Backup, oldCredentials bool) backup.Kept {
	c, store := n.c, filepath.Join(n.cfg.Node.DataDir, "store")
	for name, data := range n.dropRecords() {
		c.must(errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, data, 0o600)))
	}
	key, err := backup.ReadKey(made.Key)
	c.must(err)
	b, err := backup.Verify(c.t.Context(), made.File, key, nil)
	c.must(err)
	defer b.Close()
	b.OldCredentials = oldCredentials
	move, err := backup.MoveTo(n.cfg, b.State)
	c.must(err)
	b.State = move.State
	to := backup.Target{DataDir: n.cfg.Node.DataDir, Node: n.name, ClusterID: n.id.ClusterID, Members: move.Members}
	for _, member := range move.Members.Members {
		to.Controllers = append(to.Controllers, member.Name)
	}
	n.detach(filepath.Join(n.cfg.Node.DataDir, raftLog, "raft.db"))
	kept := b.Kept(to)
	_, err = b.Restore(c.t.Context(), to)
	if c.must(err); b.Manifest.Node == n.name {
		c.must(b.Settle(n.cfg))
	}
	image := n.host.Image()
	names, _ := filepath.Glob(store + "/*")
	for _, name := range names {
		image[name], err = os.ReadFile(name)
		c.must(errors.Join(err, os.Remove(name)))
	}
	n.host.SetImage(image)
	return kept
}

//test:long -run ^1_node
func TestARestoreKeepsRegistrationsAndLaterMailboxes(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		simulate(t, fmt.Sprint(nodes, " node"), setup{1, nodes, methods[0]}, func(c *cluster) {
			ctx, o, n := c.t.Context(), c.openSmallOffice(), c.all[0]
			made, err := n.admin.Backup(ctx, "")
			c.must(errors.Join(err, o.newcomer.Register(ctx)))
			_, err = n.admin.SetMailbox(ctx, "bob", api.MailboxChange{PIN: "7391"})
			c.must(err)
			c.must(n.admin.RemoveSubscriber(ctx, "newcomer@"+domain))
			c.must(errors.Join(c.addUsers(n, "newcomer"), o.newcomer.Register(ctx))) // the name's next holder
			time.Sleep(2 * time.Second)
			for _, n := range c.all {
				n.powerOff()
			}
			n.restoreWith(made, true)
			n.boot()
			time.Sleep(10 * time.Second)
			check := func() {
				c.t.Helper()
				o.connects()
				if box, err := n.admin.Mailbox(ctx, "bob"); err != nil || !box.HasPIN {
					c.t.Errorf("the later mailbox is %+v, %v", box, err)
				}
			}
			check()
			c.adviceHolds(n)
			if r, _ := o.newcomer.Call(ctx, "sip:alice@"+domain, phone.CallOptions{}); r.Status != 403 {
				c.t.Errorf("the phone of a later subscriber calls as the restored one: %d", r.Status)
			}
			for _, other := range c.all[1:] {
				_, err := backup.Rejoin(other.cfg)
				c.must(err)
				other.dropRecords()
				other.boot()
			}
			c.await("the cluster is whole", c.healthy)
			c.giveBack()
			check()
			c.wantDiskAlarms(c.all, "")
			if in := c.incidents("cluster was restored from a backup")[0]; in.RegistrationsLost != nil {
				c.t.Errorf("%s; the phone of the later subscriber has lost its registration", in.Summary())
			}
		})
	}
}
