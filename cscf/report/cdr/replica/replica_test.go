package replica

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
)

func TestEveryRecordIsOnTwoNodesAfterAnyChange(t *testing.T) {
	remove := func(c *cluster, name string) {
		c.stop(name)
		c.commit(state.Command{RemoveNode: &state.RemoveNode{Name: name}})
	}
	for name, change := range map[string]func(*cluster){
		"a node is added":   func(c *cluster) { c.start("n0") },
		"a node is removed": func(c *cluster) { remove(c, "n2") },
		"each node is emptied in turn": func(c *cluster) {
			for _, name := range []string{"n1", "n2", "n3"} {
				c.stop(name)
				must(c.t, os.RemoveAll(c.path(name)))
				c.start(name)
				c.write(name, 1)
				settle()
			}
		},
		"both nodes with a file leave together": func(c *cluster) {
			c.start("n4")
			for _, name := range []string{"n2", "n3"} {
				c.commit(state.Command{Set: &state.Set{Name: state.RemovalSetting + name, Value: state.RemovalGraceful}})
			}
			settle()
			remove(c, "n2")
			remove(c, "n3")
		},
		"a node is down for long, and then another is emptied": func(c *cluster) {
			c.stop("n2")
			time.Sleep(awayFor + 2*surveyEvery)
			c.stop("n1")
			must(c.t, errors.Join(os.RemoveAll(c.path("n1")), os.RemoveAll(c.path("n2"))))
			c.start("n1")
			c.start("n2")
		},
		"copies are deleted under a running node": func(c *cluster) { must(c.t, os.RemoveAll(c.path("n3", CopiesDir))); time.Sleep(surveyEvery) },
		"a script takes today's file away":        func(c *cluster) { must(c.t, os.Remove(c.today("n1"))); time.Sleep(surveyEvery) },
		"a file is cut, and grows again":          func(c *cluster) { must(c.t, os.Truncate(c.today("n1"), 500)); c.write("n1", 20) },
		"a file is cut, and stays so":             func(c *cluster) { must(c.t, os.Truncate(c.today("n2"), 500)); time.Sleep(surveyEvery) },
		"a power cut leaves zeros in a copy": func(c *cluster) {
			copies, _ := filepath.Glob(c.path("n2", CopiesDir, "*"))
			must(c.t, os.Truncate(copies[0], 4096))
		},
		"a file of several chunks gets another holder": func(c *cluster) {
			c.write("n1", 1500)
			settle()
			remove(c, "n2")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, "n1", "n2", "n3")
				for name := range c.up {
					c.write(name, 10)
				}
				c.wantTwoCopies()
				change(c)
				c.write("n1", 1)
				c.wantTwoCopies()
				sent, index := c.sent.Load(), c.current().Index()
				if time.Sleep(3 * surveyEvery); c.sent.Load() != sent || c.current().Index() > index+3 {
					t.Errorf("an idle cluster sent %d bytes, and made %d commits", c.sent.Load()-sent, c.current().Index()-index)
				}
			})
		})
	}
}

func TestARecordStaysInItsGroupUntilItIsCopiedOrKnownToBeSingle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		c.stop("n2")
		c.write("n1", 1)
		if time.Sleep(time.Second); c.acked.Load() != 1 {
			t.Error("a record waits for a node that is down, though another is up")
		}
		c.wantAll(c.catalog("n1"))
		c.low.Store(true)
		c.write("n1", 1)
		if time.Sleep(holdFor - time.Second); c.acked.Load() != 1 {
			t.Error("a record with one copy is released at once")
		}
		if settle(); c.acked.Load() != 2 || !slices.Equal(c.catalog("n1").Missing, []string{"n1"}) {
			t.Errorf("%d records are released, and %v are missing", c.acked.Load(), c.catalog("n1").Missing)
		}
		c.low.Store(false)
		c.wantTwoCopies()
	})
}

func TestTheRecordsOfALoneNodeAreCopiedOnceAndOnlyToTheFolderOfCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1")
		c.write("n1", 5)
		if synctest.Wait(); c.acked.Load() != 5 {
			t.Error("the records of a lone node wait")
		}
		c.start("n2")
		c.wantTwoCopies()
		c.start("n3")
		c.stop("n1", "n2")
		c.start("n1")
		time.Sleep(5 * time.Minute)
		c.start("n2")
		c.wantTwoCopies()
		own, _ := filepath.Glob(c.path("*", OwnDir, "*"))
		if size := c.catalog("").Files[0].Size; c.sent.Load() != size || len(own) != 1 {
			t.Errorf("%d bytes were sent for %d, and scripts find %v", c.sent.Load(), size, own)
		}
	})
}

func TestAListSaysWhenBothCopiesAreGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2", "n3")
		c.write("n1", 1)
		settle()
		c.stop("n1", "n2")
		if got := c.catalog("").Missing; len(got) != 2 {
			t.Errorf("with both nodes down, %v are missing", got)
		}
		must(t, os.RemoveAll(c.path("n2")))
		c.start("n2")
		if settle(); !slices.Equal(c.catalog("").Missing, []string{"n1"}) {
			t.Errorf("with one down and one emptied, %v are missing", c.catalog("").Missing)
		}
	})
}

func TestCopiesExpireWithTheirOriginals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2")
		c.write("n1", 1)
		for _, want := range []int{1, 1, 0} {
			settle()
			c.stop("n1", "n2")
			time.Sleep(24 * time.Hour)
			c.start("n1")
			c.start("n2")
			settle()
			if copies, _ := filepath.Glob(c.path("*", CopiesDir, "*")); len(copies) != want {
				t.Errorf("on %v the copies are %v, want %d", time.Now(), copies, want)
			}
		}
	})
}

func TestABackupOutlivesANodeAndItsRestoreKeepsNewerRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "n1", "n2")
		c.write("n1", 1500)
		settle()
		catalog := NewCatalog(t.Context(), c.current(), true, func(ctx context.Context, name string, r Request) (Reply, error) {
			if name == "n1" && (r.Offset > 0 || r.Op == opList) {
				name = ""
			}
			return c.call(ctx, name, r)
		})
		c.write("n1", 1)
		settle()
		f := catalog.Files[0]
		saved, err := io.ReadAll(catalog.Open(t.Context(), f))
		if must(t, err); len(catalog.Files) != 1 || bytes.Count(saved, []byte("\n")) != 1500 {
			t.Fatalf("read %d bytes of %v", len(saved), catalog.Files)
		}
		c.wantAll(catalog)
		c.stop("n1", "n2")
		for name, want := range map[string]int{"n1": 1501, "n2": 1501, "bare": 1500} {
			s := NewStore(c.path(name), name)
			if s.Restore(f.Name, iotest.TimeoutReader(bytes.NewReader(saved))) == nil {
				t.Error("a backup that breaks off is restored")
			}
			for _, content := range [][]byte{saved[:1000], saved, saved, saved[:1000]} {
				must(t, s.Restore(f.Name, bytes.NewReader(content)))
			}
			files, _ := filepath.Glob(c.path(name, "*", "*"))
			if got, _ := os.ReadFile(files[0]); len(files) != 1 || bytes.Count(got, []byte("\n")) != want {
				t.Errorf("%s has %v, want one file of %d records", name, files, want)
			}
		}
	})
}

func FuzzRequestsStayInTheFolderOfCopies(f *testing.F) {
	for _, name := range []string{"2026-01-02.n2.0123456789abcdef", "2026-01-02./../../x.0123456789abcdef", "../cdr/2026-01-02", ""} {
		f.Add(name, int64(0), int64(-1))
	}
	f.Fuzz(func(t *testing.T, name string, size, offset int64) {
		dir := t.TempDir()
		r := New(Config{Store: NewStore(dir, "n1"), DiskLow: func() bool { return false }})
		for _, op := range []operation{opAppend, opRead, opList, opSetAside, opFiles, 0} {
			_, _ = r.Respond(Request{Op: op, File: File{Name: name, Size: size}, Offset: offset, Data: []byte("x\n"), Copies: []string{name}, Query: cdr.Query{}})
		}
		_ = r.Store.Restore(name, strings.NewReader("y\n"))
		if entries, _ := os.ReadDir(dir); len(entries) > 1 || len(entries) == 1 && entries[0].Name() != CopiesDir {
			t.Errorf("%q made %v", name, entries)
		}
	})
}

// BenchmarkCopy is both nodes' work for a second of 100 calls, without the link.
func BenchmarkCopy(b *testing.B) {
	c := &cluster{t: b, dir: b.TempDir()}
	batch := bytes.Repeat([]byte(strings.Repeat("x", 449)+"\n"), 100)
	must(b, errors.Join(os.MkdirAll(c.path("n1", OwnDir), 0o700), os.WriteFile(c.today("n1"), batch, 0o600)))
	from, to := NewStore(c.path("n1"), "n1"), NewStore(c.path("n2"), "n2")
	for b.Loop() {
		f, err1 := from.stat(File{Name: filepath.Base(c.today("n1")), Own: true})
		data, _, err2 := from.read(f, 0, f.Size)
		copied, err3 := to.append(File{Name: f.Name}, data)
		must(b, errors.Join(err1, err2, err3, os.Remove(to.path(copied))))
	}
}
