package acceptance

import (
	"errors"
	"os"
	"slices"
	"sync"
	"testing"

	"bellwether/appliance/lab/localcluster"
)

// common is a cluster that tests share. It is stopped when there is no room for it
// beside those that are in use, and a new one takes its place when it is wanted: one
// that was started again would for a while do what is done after a failure.
type common struct {
	name   string
	w      workersOf
	change func(*localcluster.Spec)
	alone  bool // no other common cluster runs beside it, unless a test uses that
	c      *localcluster.Cluster
	users  int
}

// atOnce is how many nodes run at a time, where that can be: with the race detector
// even an idle one takes a part of a processor, and more would be in the way of
// those that are tested.
const atOnce = 6

var commons struct {
	sync.Mutex
	all []*common // that run, in the order in which they were started
}

// use returns the cluster, which runs at least until the end of the test.
func (s *common) use(t testing.TB) *localcluster.Cluster {
	t.Helper()
	commons.Lock()
	defer commons.Unlock()
	s.users++
	t.Cleanup(func() {
		commons.Lock()
		defer commons.Unlock()
		s.users--
		if t.Failed() && s.c != nil {
			for _, n := range s.c.Nodes {
				t.Logf("end of the log of %s:\n%s", n.Name, n.LogTail(20))
			}
		}
	})
	i, room := slices.Index(commons.all, s), 0
	if i < 0 {
		room = len(s.w)
	}
	if s.alone {
		room = atOnce
	}
	if err := rest(room); err != nil {
		t.Error(err)
	}
	if i >= 0 {
		return s.c
	}
	commons.all = append(commons.all, s)
	dir, err := os.MkdirTemp(tmp, s.name+"-")
	if err == nil {
		s.c, err = launch(dir, s.w, s.change)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s.c
}

// rest stops common clusters that no test uses until there is room for a number of
// nodes. It is called with commons held.
func rest(room int) (err error) {
	for _, s := range commons.all {
		room += len(s.w)
	}
	commons.all = slices.DeleteFunc(commons.all, func(s *common) bool {
		if s.users > 0 || room <= atOnce {
			return false
		}
		room -= len(s.w)
		if s.c != nil {
			err = errors.Join(err, s.c.Stop())
		}
		return true
	})
	return err
}

// makeRoom is rest for those who start a cluster of their own.
func makeRoom(nodes int) error {
	commons.Lock()
	defer commons.Unlock()
	return rest(nodes)
}
