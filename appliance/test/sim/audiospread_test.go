//go:build !race || soak

package sim

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/machine/virtual"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/filestore"
	"bellwether/media/mediaserver/ivr/ivrtest"
	"bellwether/packaging/soak"
)

func (n *node) audioFiles() []string {
	names, err := n.process("worker").Names(filepath.Join(n.cfg.Node.DataDir, filestore.Folder))
	n.c.must(err)
	return names
}

// greetings are the audio of some mailboxes, each of 800 bytes. n1 has their records, and n2 its standby.
type greetings struct {
	c     *cluster
	users map[string][]byte
}

func (g greetings) add(count int) {
	c, admin := g.c, g.c.all[1].admin
	for range count {
		user := fmt.Sprint(5000 + len(g.users))
		_, err := admin.ImportSubscribers(c.t.Context(), crowd.Config{Domain: domain, Users: []string{user}, Password: "a long password"}.Subscribers())
		c.must(err)
		_, err = admin.SetMailbox(c.t.Context(), user, api.MailboxChange{Greeting: wav.Encode(ivrtest.Tone(float64(300+len(g.users)), 100*ms))})
		c.must(err)
		g.users[user], err = admin.Greeting(c.t.Context(), user)
		c.must(err)
	}
}

func (g greetings) play() {
	g.c.t.Helper()
	for user, want := range g.users {
		if got, err := g.c.all[1].admin.Greeting(g.c.t.Context(), user); !bytes.Equal(got, want) {
			g.c.t.Fatalf("the greeting of %s has %d bytes, %v", user, len(got), err)
		}
	}
}

// copies returns the fewest and the most copies that some nodes have of a file.
func (g greetings) copies(nodes ...*node) (least, most int) {
	count := map[string]int{}
	for _, n := range nodes {
		for _, file := range n.audioFiles() {
			count[file]++
		}
	}
	if len(count) < max(1, len(g.users)) {
		return 0, 0
	}
	all := slices.Collect(maps.Values(count))
	return slices.Min(all), slices.Max(all)
}

// settleOn waits until the report and the disks show three copies of everything on some nodes.
func (g greetings) settleOn(nodes ...*node) {
	g.c.t.Helper()
	g.c.await(fmt.Sprint("the audio is on ", nodes), func() error {
		page, err := g.c.all[1].admin.Mailboxes(g.c.t.Context(), api.MediaListQuery{})
		least, _ := g.copies(nodes...)
		if s := page.Storage; s == nil || least < 3 && s.Files > 0 || s.Copies != 3 || fmt.Sprint(s.Nodes) != fmt.Sprint(nodes) || s.Files != len(g.users) || s.Bytes != int64(800*s.Files) {
			return fmt.Errorf("a file has %d copies, and the storage is %+v, %v", least, s, err)
		}
		return nil
	})
}

// remove takes a node out of the cluster, and checks the copies that are left.
func (g greetings) remove(n *node, want int) {
	c := g.c
	c.reprovision(c.others(n))
	c.delist(n)
	c.must(c.all[0].run(api.PlanRequest{Kind: api.NodeRemove, Target: n.name, Force: true})) // old bindings need not expire
	c.await("the node is removed", func() error { return errors.Join(c.crowd.Refresh(c.t.Context()), c.removal(n)()) })
	n.powerOff()
	if least, _ := g.copies(c.all...); least < want {
		c.t.Fatalf("without %v a file has %d copies", n, least)
	}
}

//test:long
func TestTheAudioOfMailboxesIsSpreadOverTheNodes(t *testing.T) {
	cases := []struct {
		name string
		run  func(c *cluster, g greetings)
	}{
		{"two nodes die at once", func(c *cluster, g greetings) {
			c.all[0].powerOff()
			c.all[3].powerOff()
			g.settleOn(c.all[1], c.all[2], c.all[4])
		}},
		{"two nodes die whose groups stay there", func(c *cluster, g greetings) {
			c.must(errors.Join(c.all[0].carryOut(api.WorkerPause, "v3"), c.all[0].carryOut(api.WorkerPause, "v4")))
			c.all[2].powerOff()
			c.all[3].powerOff()
			time.Sleep(2 * time.Second) // one may have been the leader
			g.add(10)
			g.settleOn(c.all[0], c.all[1], c.all[4])
		}},
		{"a node leaves while another has a full disk", func(c *cluster, g greetings) {
			c.all[3].setDisk(filestore.Folder, virtual.DiskFault{Full: true})
			g.remove(c.all[4], 2)
		}},
		{"three nodes leave in turn", func(c *cluster, g greetings) {
			for _, n := range slices.Clone(c.all[2:]) {
				g.remove(n, min(3, len(c.all)-1))
			}
		}},
		{"a node joins", func(c *cluster, g greetings) {
			n6 := c.newMachine(c.freeName(), pki.Controller)
			c.enlist(n6)
			c.await("the machine joins", func() error { return n6.join(c.all[0]) })
			g.add(600)
			g.settleOn(c.all...)
			most := 0
			for _, n := range c.all {
				most = max(most, len(n.audioFiles()))
			}
			share := float64(most*len(c.all)) / float64(3*len(g.users))
			if c.t.Logf("the fullest node has %.2f times the mean", share); share > 1.3 {
				c.t.Error("want at most 1.3")
			}
		}},
		{"three disks are full", func(c *cluster, g greetings) {
			for _, full := range []bool{true, false} {
				for _, n := range c.all[2:] {
					n.setDisk(filestore.Folder, virtual.DiskFault{Full: full})
				}
				g.add(60)
				if least, _ := g.copies(c.all...); least < 2 {
					c.t.Fatalf("a file is acknowledged with %d copies", least)
				}
			}
			g.settleOn(c.all...)
		}},
		{"two disks stall", func(c *cluster, g greetings) {
			for _, stalled := range []bool{true, false} {
				for _, n := range c.all[3:] {
					n.setDisk(filestore.Folder, virtual.DiskFault{Stalled: stalled})
				}
				g.add(10)
			}
			g.settleOn(c.all...)
		}},
	}
	if !soak.Enabled {
		cases = cases[:1]
	}
	for _, tt := range cases {
		simulate(t, tt.name, setup{number(t, "SIM_SEED", 1), 5, methods[0]}, func(c *cluster) {
			g := greetings{c, map[string][]byte{}}
			c.all[0].addWithMailbox(api.MailboxChange{})
			c.await("the pairs are in sync", c.healthy)
			g.settleOn(c.all...)
			g.add(40)
			if least, most := g.copies(c.all...); least != 3 || most != 3 {
				c.t.Fatalf("the files have %d to %d copies, want 3", least, most)
			}
			g.settleOn(c.all...)
			tt.run(c, g)
			g.play()
		})
	}
}
