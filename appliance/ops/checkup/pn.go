package checkup

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/appliance/ops/p2p"
	"bellwether/appliance/sys/hostaddr"
	"bellwether/appliance/sys/smallfile"
	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
)

// PN is All for the PN of a directory.
func PN(ctx context.Context, dir string) []Finding {
	clock := Clock()
	if clock.Result != OK {
		clock.Do = "install chrony: the clocks of PNs must be within a minute"
	}
	machine := []Finding{clock, disk(dir), buffers()}
	s, err := p2p.Load(dir)
	if err != nil {
		return append([]Finding{failure("config", err, "fix the file")}, machine...)
	}
	client := p2p.Client{Dir: dir}
	all := slices.Concat([]Finding{
		{What: "config", Result: OK, Text: fmt.Sprintf("PN %s of %s, in %s", s.Peer(), s.Ring.Domain, dir)}, pnAddresses(s), pnPorts(s, client.Socket()),
	}, machine, []Finding{pnMedia(), pnCertificate(dir, s)})
	if s.Certificate != "" {
		all = append(all, pnTLS(s))
	}
	if s.BackupHook != "" {
		all = append(all, backupHook(s.BackupHook))
	}
	all = append(all, pnDialPlan(ctx, client)...)
	status, err := ringStatus(ctx, client)
	if err != nil {
		f := failure("ring", err, "see the PN's log")
		f.Result = Warning
		return append(all, f)
	}
	return slices.Concat(all, ring(status), pnService(status), mailboxes(status))
}

func pnAddresses(s p2p.Settings) Finding {
	for _, a := range []netip.Addr{s.Address, s.Metrics.Addr()} {
		if !a.IsValid() || a.IsLoopback() || a.IsUnspecified() {
			continue
		}
		if p, err := hostaddr.Find(a, ""); err == nil && !p.Present {
			return Finding{"addresses", Failed, fmt.Sprintf("this machine does not have %s", a), "add that address, which pn.json names"}
		}
	}
	return Finding{What: "addresses", Result: OK, Text: fmt.Sprintf("%s for PNs, %s for phones", s.Peer(), s.SIP())}
}

func pnPorts(s p2p.Settings, socket string) Finding {
	if listens(socket) {
		return Finding{What: "ports", Result: OK, Text: "in use by the running PN"}
	}
	at := func(port uint16) netip.AddrPort { return netip.AddrPortFrom(s.Address, port) } // port 0 is always free
	tcp := []netip.AddrPort{at(s.SIPPort), at(s.RingPort), at(s.WSPort), at(s.WSSPort), s.Metrics}
	if s.Certificate != "" {
		tcp = append(tcp, at(s.SIPPort+1))
	}
	return freePorts(map[int][]netip.AddrPort{unix.SOCK_STREAM: tcp, unix.SOCK_DGRAM: {at(s.SIPPort)}})
}

func pnCertificate(dir string, s p2p.Settings) Finding {
	if err := p2p.CheckKeyring(dir, s); err != nil {
		return failure("certificate", err, "run this as root")
	}
	return Finding{What: "certificate", Result: OK, Text: "valid in the ring, as far as this PN knows"}
}

func pnTLS(s p2p.Settings) Finding {
	const replace = "replace the files of tls_certificate and tls_key, and restart the PN"
	c, err := smallfile.KeyPair(s.Certificate, s.Key)
	if err != nil {
		return Finding{"tls", Failed, err.Error(), replace}
	}
	return expiry(c.Leaf, "phones", replace)
}

func backupHook(program string) Finding {
	if _, err := exec.LookPath(program); err != nil {
		return Finding{"hook", Failed, program + " is not an executable file", "install it, or correct backup_hook"}
	}
	return Finding{What: "hook", Result: OK, Text: program}
}

func ringStatus(ctx context.Context, c p2p.Client) (api.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	admin, err := c.Admin(ctx)
	if err != nil {
		return api.Status{}, err
	}
	defer admin.Close()
	return admin.Status(ctx)
}

// ring reports the PNs that cannot be reached, and those whose clocks differ.
func ring(s api.Status) (all []Finding) {
	for _, a := range s.Alarms {
		if d, _ := alarm.Find(a.Code); slices.Contains([]string{alarm.CutOff.Code, alarm.NodeDown.Code, alarm.PairUnreachable.Code, alarm.ClockSkew.Code}, d.Code) {
			all = append(all, Finding{"ring", Warning, a.Text, a.WhatToDo})
		}
	}
	if len(s.Nodes) == 0 {
		return []Finding{{"ring", Warning, "the PN is still looking for its ring", "try again in a moment"}}
	} else if len(all) == 0 {
		return []Finding{{What: "ring", Result: OK, Text: fmt.Sprintf("%d of %[1]d PNs up", len(s.Nodes))}}
	}
	return all
}
