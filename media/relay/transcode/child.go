package transcode

import (
	"bufio"
	"io"
	"net"
	"os"
	"os/exec"
	"sync"
	"time"
)

const (
	childArgument = "relay-codecs"
	// hangTimeout is how long the child has for a batch, and for its start.
	hangTimeout = 5 * time.Second
)

var start = startGoroutine

// UseChildProcess must be the first call of main. In the child it does not return. A program
// without it, such as a test, runs the codecs in a goroutine.
func UseChildProcess() {
	if len(os.Args) == 2 && os.Args[1] == childArgument {
		_ = serve(os.Stdin, os.Stdout) // the parent has gone
		os.Exit(0)
	}
	start = startProcess
}

// child is a running serve.
type child struct {
	in   io.Writer
	out  io.Reader
	kill func() // makes in and out fail
	wait func()
}

func startProcess() (*child, error) {
	cmd := exec.Command("/proc/self/exe", childArgument) // an upgrade may have replaced the file
	cmd.Args[0], cmd.Stderr = os.Args[0], os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &child{in, bufio.NewReaderSize(out, maxQueue), func() { _ = cmd.Process.Kill() }, func() { _ = cmd.Wait() }}, nil
}

func startGoroutine() (*child, error) {
	near, far := net.Pipe()
	var wg sync.WaitGroup
	wg.Go(func() { _ = serve(far, far) }) // ends at kill
	return &child{near, near, func() { _ = near.Close() }, wg.Wait}, nil
}

// exchange sends a batch with its length, and reads the results into its memory.
func (c *child) exchange(batch []byte) ([]byte, error) {
	defer time.AfterFunc(hangTimeout, c.kill).Stop()
	if _, err := c.in.Write(batch); err != nil {
		return nil, err
	}
	return readBatch(c.out, batch)
}
