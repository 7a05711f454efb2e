package checkup

import (
	"context"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/webproxy"
	"bellwether/appliance/sys/hostaddr"
)

// standalone is Machine for a node that only takes web calls.
func standalone(cfg config.Config) []Finding {
	address := webCallAddress(&cfg)
	return []Finding{address, ports(&cfg), clockAlone(), disk(cfg.Node.DataDir)}
}

func webCallAddress(cfg *config.Config) Finding {
	if err := webproxy.Locate(context.Background(), cfg); err != nil {
		return failure("addresses", err, "")
	}
	a := cfg.WebCallAddress()
	if p, err := hostaddr.Find(a, ""); err == nil && !p.Present && !a.IsLoopback() {
		return Finding{"addresses", Failed, fmt.Sprintf("this machine does not have %s", a), "correct webcall.address, or remove it"}
	}
	return Finding{What: "addresses", Result: OK, Text: fmt.Sprintf("%s for visitors and the PBX", a)}
}

func clockAlone() Finding {
	f := Clock()
	if f.Result != OK {
		f.Do = "install chrony: opening hours and certificates need the right time"
	}
	return f
}

// PortInUse reports whether a program has a TCP or UDP port at any IPv4 address of this machine.
func PortInUse(port uint16) bool {
	at := netip.AddrPortFrom(netip.IPv4Unspecified(), port)
	return inUse(unix.SOCK_STREAM, at) || inUse(unix.SOCK_DGRAM, at)
}
