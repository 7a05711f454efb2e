package e2e

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/packaging/soak"
)

const (
	startTimeout = 30 * time.Second
	logLines     = 60 // of each node, printed by a failed test
)

// Create writes the files of a cluster and starts nothing. An empty Dir or
// Binary of spec is filled in. At the end of the test the cluster is stopped and
// its logs are searched, and printed if the test failed.
func Create(t testing.TB, spec localcluster.Spec) *localcluster.Cluster {
	t.Helper()
	c := create(t, spec)
	t.Cleanup(func() {
		if err := stop(c); err != nil {
			t.Error(err)
		}
		PrintLogs(t, c)
	})
	return c
}

// Start is Create, and returns when every node serves and the cluster has settled.
func Start(t testing.TB, spec localcluster.Spec) *localcluster.Cluster {
	t.Helper()
	c := Create(t, spec)
	start(t, c)
	return c
}

// Shared is a cluster for the tests of a package that inject no faults. It is
// started once, by the first test that uses it, and runs until Main returns.
type Shared struct {
	Spec func() localcluster.Spec

	once    sync.Once
	cluster *localcluster.Cluster // nil if it did not start
}

var shared struct {
	sync.Mutex
	clusters []*localcluster.Cluster
}

// Use returns the cluster. Its logs are printed if the test fails.
func (s *Shared) Use(t testing.TB) *localcluster.Cluster {
	t.Helper()
	s.once.Do(func() {
		c := create(t, s.Spec())
		shared.Lock()
		shared.clusters = append(shared.clusters, c)
		shared.Unlock()
		start(t, c)
		s.cluster = c
	})
	if s.cluster == nil {
		t.Fatal("the shared cluster did not start; the first test that used it says why")
	}
	t.Cleanup(func() { PrintLogs(t, s.cluster) })
	return s.cluster
}

// PrintLogs prints the end of each node's log if the test has failed.
func PrintLogs(t testing.TB, c *localcluster.Cluster) {
	if !t.Failed() {
		return
	}
	for _, n := range c.Nodes {
		t.Logf("end of the log of %s:\n%s", n.Name, n.LogTail(logLines))
	}
}

func create(t testing.TB, spec localcluster.Spec) *localcluster.Cluster {
	t.Helper()
	if spec.Dir == "" {
		spec.Dir = Dir(t)
	}
	if spec.Binary == "" {
		spec.Binary = Binary(t)
	}
	if _, benchmark := t.(*testing.B); !benchmark { // a line would split that of its result
		Progress("%s", t.Name())
	}
	c, err := localcluster.Create(spec)
	// A socket of the previous test's cluster can outlast its supervisor by a moment.
	for began := time.Now(); errors.Is(err, syscall.EADDRINUSE) && time.Since(began) < 5*time.Second; {
		time.Sleep(10 * time.Millisecond)
		c, err = localcluster.Create(spec)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func start(t testing.TB, c *localcluster.Cluster) {
	t.Helper()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), soak.Timeout(startTimeout))
	defer cancel()
	if err := c.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
	Settle(t, c.Nodes...)
}

func stop(c *localcluster.Cluster) error {
	err := c.Stop()
	for _, n := range c.Nodes {
		n.Admin.Close()
		err = errors.Join(err, searchFile(n.LogFile()))
	}
	return err
}

func stopShared() (err error) {
	shared.Lock()
	defer shared.Unlock()
	for _, c := range shared.clusters {
		err = errors.Join(err, stop(c))
	}
	return err
}
