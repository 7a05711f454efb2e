// Command guestinit is process 1 of the handset's virtual machine. It loads the kernel modules in
// the order of their names, writes one byte to the virtio serial port, and serves the agent there.
//
// An error is printed on the console, and ends the machine.
package main

import (
	"errors"
	"fmt"
	"log"
	"net/rpc"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/appliance/test/e2e/handset/agent"
)

func main() { log.Fatal(run()) }

func run() error {
	if os.Getpid() != 1 {
		return errors.New("this program runs only as init of a virtual machine")
	}
	for dir, kind := range map[string]string{"/proc": "proc", "/dev": "devtmpfs"} {
		if err := errors.Join(os.MkdirAll(dir, 0o755), unix.Mount(kind, dir, kind, 0, "")); err != nil {
			return fmt.Errorf("mount %s: %w", dir, err)
		}
	}
	modules, _ := filepath.Glob("/*.ko")
	for _, name := range modules {
		image, err := os.ReadFile(name)
		if err = errors.Join(err, unix.InitModule(image, "")); err != nil {
			return fmt.Errorf("load %s: %w", name, err)
		}
	}
	if err := rpc.Register(agent.New()); err != nil {
		return err
	}
	port := awaitPort()
	if _, err := port.Write([]byte{0}); err != nil {
		return err
	}
	rpc.ServeConn(port)
	return errors.New("the host has closed the port")
}

// awaitPort opens the port, which the driver adds some time after it was loaded.
func awaitPort() *os.File {
	for ; ; time.Sleep(10 * time.Millisecond) {
		names, _ := filepath.Glob("/dev/vport*")
		for _, name := range names {
			if port, err := os.OpenFile(name, os.O_RDWR, 0); err == nil {
				return port
			}
		}
	}
}
