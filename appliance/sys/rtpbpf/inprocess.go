package rtpbpf

import (
	"context"
	"errors"
	"math"
	"net"
	"os"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"

	"bellwether/media/relay/offload"
)

// InProcess runs a helper and its client until stop, for benchmarks. It needs root, and works in the
// network namespace of the calling thread. The lease does not end.
func InProcess(scope offload.Scope, o Options) (table offload.Table, stop func(), err error) {
	return inProcess(func() offload.Lease { return offload.Lease{Scope: scope, Until: math.MaxInt64} }, o)
}

func inProcess(lease func() offload.Lease, o Options) (table offload.Table, stop func(), err error) {
	namespace, err := os.Open(threadNamespace)
	if err != nil {
		return nil, nil, err
	}
	near, far, err := socketPair()
	if err != nil {
		return nil, nil, errors.Join(err, namespace.Close())
	}
	var wg sync.WaitGroup
	client := offload.Client{InProcess: true}
	ctx, cancel := context.WithCancel(context.Background())
	stop = func() { cancel(); wg.Wait() }
	results := make(chan error, 3)
	wg.Go(func() {
		results <- within(namespace, func() error { return Serve(ctx, far, o) })
		_, _ = far.Close(), namespace.Close()
	})
	wg.Go(func() { results <- client.Run(ctx, near, lease, func() { results <- nil }) })
	if err := <-results; err != nil {
		stop()
		return nil, nil, err
	}
	return &client, stop, nil
}

const threadNamespace = "/proc/thread-self/ns/net"

func within(namespace *os.File, f func() error) error {
	runtime.LockOSThread()
	home, err := os.Open(threadNamespace)
	if err != nil {
		return err
	}
	if err = unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err == nil {
		err = asInTheUnit(f)
	}
	if unix.Setns(int(home.Fd()), unix.CLONE_NEWNET) == nil {
		runtime.UnlockOSThread()
	}
	return errors.Join(err, home.Close())
}

// asInTheUnit leaves the thread only the helper's capabilities. The verifier is stricter then, and
// adds barriers against speculation.
func asInTheUnit(f func() error) error {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var all [2]unix.CapUserData
	if err := unix.Capget(&header, &all[0]); err != nil {
		return err
	}
	few := all
	few[0].Effective, few[1].Effective = 1<<unix.CAP_NET_ADMIN, 1<<(unix.CAP_BPF-32)
	if err := unix.Capset(&header, &few[0]); err != nil {
		return err
	}
	return errors.Join(f(), unix.Capset(&header, &all[0]))
}

func socketPair() (*net.UnixConn, *os.File, error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, err
	}
	near, far := os.NewFile(uintptr(fds[0]), "node"), os.NewFile(uintptr(fds[1]), "helper")
	defer func() { _ = near.Close() }()
	conn, err := net.FileConn(near)
	if err != nil {
		return nil, nil, errors.Join(err, far.Close())
	}
	return conn.(*net.UnixConn), far, nil
}
