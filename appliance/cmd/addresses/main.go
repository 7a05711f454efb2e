// Command addresses is the one part of a node with privileges: it gives the machine the
// service addresses for which the node keeps lease files in a folder, probes their stale
// connections, and runs root's hook. With --esp it instead passes the descriptors for IPsec to the
// socket that is its standard input; --esp-remove removes their routing rules. With --offload it
// has the kernel forward RTP for the node at that socket, or with --offload-listen for the one that
// connects to $BELLWETHER_OFFLOAD_SOCKET; --offload-remove removes the filters of one that was killed.
//
// It reads no configuration and nothing from the network, and decides nothing; see
// hostaddr.Help. Without it addresses go by themselves within two seconds.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"

	"bellwether/appliance/sys/espdev"
	"bellwether/appliance/sys/hostaddr"
	"bellwether/appliance/sys/rtpbpf"
	"bellwether/media/relay/offload"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "name the folder of the lease files; bellwether-addresses.service does")
		os.Exit(2)
	}
	warn := func(err error) { fmt.Fprintln(os.Stderr, err) }
	alive := func() { _, _ = daemon.SdNotify(false, daemon.SdNotifyWatchdog) } // else it is started anew
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	var err error
	switch os.Args[1] {
	case "--esp":
		err = espdev.Serve(os.Stdin)
	case "--esp-remove":
		err = espdev.RemoveRules()
	case "--offload":
		err = rtpbpf.Serve(ctx, os.Stdin, rtpbpf.Options{Report: rtpbpf.Warnings(warn)})
	case "--offload-listen":
		syscall.Umask(0o077)
		err = rtpbpf.ListenAndServe(ctx, os.Getenv(offload.SocketVariable), warn)
	case "--offload-remove":
		err = rtpbpf.RemoveFilters()
	default:
		debug.SetGCPercent(25) // the heap is tiny, and would grow to 4 MB of garbage
		err = hostaddr.Help(ctx, os.Args[1], hostaddr.SystemHook(), warn, alive)
	}
	stop()
	if err != nil {
		warn(err)
		os.Exit(1)
	}
}
