// Package checkup looks whether a machine is fit to run its node or its PN, and says for each
// finding what to do.
//
// It changes nothing, and needs no node to run. What it cannot look at is a finding, too.
package checkup

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/hostaddr"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/appliance/trust/sipcert"
	"bellwether/controller/machine"
	"bellwether/controller/machine/diskspace"
	"bellwether/controller/state"
)

// Result says how bad a finding is.
type Result string

// The results.
const (
	OK      Result = "ok"
	Warning Result = "warning" // the node runs, though not as well as it should
	Failed  Result = "failed"
)

// Finding is what was seen of one thing.
type Finding struct {
	What   string `json:"what"`
	Result Result `json:"result"`
	Text   string `json:"text"`
	Do     string `json:"what_to_do,omitempty"`
}

// Error is the finding in a line.
func (f Finding) Error() string { return strings.TrimSuffix(f.Text+"; "+f.Do, "; ") }

// failure is an error that says, behind a semicolon, what to do.
func failure(what string, err error, otherwise string) Finding {
	text, do, _ := strings.Cut(err.Error(), "; ")
	return Finding{what, Failed, text, cmp.Or(do, otherwise)}
}

// All looks at the node of a configuration file.
func All(file string) (all []Finding) {
	cfg, err := config.Load(file)
	if problems, ok := errors.AsType[config.Problems](err); ok {
		for _, p := range problems {
			all = append(all, failure("config", p, "fix the file"))
		}
		return append(all, Clock(), buffers())
	}
	if errors.Is(err, os.ErrNotExist) {
		return []Finding{{"config", Failed, "there is no " + file, "run 'sudo bellwether setup'; --confirm keeps a setup that was rolled back"}, Clock(), buffers()}
	}
	if err != nil {
		return []Finding{failure("config", err, "run this as root"), Clock(), buffers()}
	}
	all = append([]Finding{{What: "config", Result: OK, Text: file}}, Machine(cfg)...)
	if _, err := config.WholeDocument(file, []byte(cfg.Text)); err != nil {
		all = append(all, Finding{"config", Warning, err.Error(), "fix the file"})
	}
	if doubt := cfg.SIP.EmergencyDoubt; doubt != "" {
		all = append(all, Finding{"config", Warning, "sip.emergency_numbers: " + doubt, "fix the file"})
	}
	if err := cfg.WebCall.CheckFiles(); err != nil {
		all = append(all, failure("config", err, "name a PEM file of certificates, or remove the key"))
	}
	if !cfg.Witness() && !cfg.Standalone {
		all = append(all, media(cfg))
		all = append(all, ipsec(cfg)...)
		all = append(all, nodeDialPlan(cfg)...)
	}
	all = append(all, certificate(cfg))
	if c := cfg.TLS.Certificate; c != "" && c != config.ACME {
		all = append(all, forPhones(cfg))
	}
	status, inCluster := standing(cfg)
	all = append(all, inCluster...)
	all = append(all, service(cfg, status)...)
	all = append(all, mailboxes(status)...)
	if err := identity.CheckSchema(cfg.Node.DataDir); err != nil {
		all = append(all, failure("data", err, ""))
	}
	return withFitness(all, cfg, status)
}

// Machine is what can be looked at before there is a node.
func Machine(cfg *config.Config) []Finding {
	if cfg.Standalone {
		return standalone(*cfg)
	}
	cfg.FindOwnAddress(hostaddr.Own())
	all := []Finding{addresses(cfg), ports(cfg), Clock(), disk(cfg.Node.DataDir)}
	if cfg.Witness() {
		return all
	}
	all = append(all, buffers())
	if hook := hostaddr.SystemHook(); hook.Installed() {
		all = append(all, addressHook(hook))
	}
	return all
}

func addressHook(hook hostaddr.Hook) Finding {
	if err := hook.Check(); err != nil {
		return failure("hook", err, "run this as root")
	}
	return Finding{What: "hook", Result: OK, Text: string(hook)}
}

func addresses(cfg *config.Config) Finding {
	// A service address will not do: the node opens this port before it has that.
	if a := cfg.Metrics.Listen.Addr(); a.IsValid() && !a.IsLoopback() && !a.IsUnspecified() {
		if p, err := hostaddr.Find(a, ""); err == nil && !p.Lasting {
			return Finding{"addresses", Failed, fmt.Sprintf("%s is not a permanent address of this machine", a), "set metrics.listen to one that is, or to 0.0.0.0"}
		}
	}
	members, err := identity.Members(cfg)
	if err != nil {
		members = cfg.InitialMembership() // the node reports that file when it starts
	}
	for i, a := range []netip.Addr{cfg.Cluster.Address.Addr(), cfg.SIP.Address, cfg.SIP.Address6} {
		switch p, err := hostaddr.SystemHook().Find(a, cfg.SIP.Interface); {
		case !a.IsValid() || a.IsLoopback():
		case err != nil:
			return failure("addresses", err, "see 'ip address'")
		case i == 0 && !p.Present:
			return Finding{"addresses", Failed, fmt.Sprintf("this machine does not have %s", a), "add that address, or set cluster.address to an address of this machine"}
		case p.Interface == 0:
			return Finding{"addresses", Failed, fmt.Sprintf("%s is in no subnet of this machine", a), "use a free address in one of its subnets, set sip.interface, or install " + hostaddr.DefaultHook + " to route it"}
		case i > 0 && p.Lasting && len(members.Members) > 1:
			return Finding{"addresses", Warning, fmt.Sprintf("%s cannot move to another node", a), "use a free address for phones that is not configured on the machine"}
		}
	}
	if cfg.Witness() {
		return Finding{What: "addresses", Result: OK, Text: fmt.Sprintf("%s for nodes; a witness has none for phones", cfg.Cluster.Address.Addr())}
	}
	text := fmt.Sprintf("%s for nodes, %s for phones", cfg.Cluster.Address.Addr(), cfg.SIP.Address)
	if a := cfg.VoicemailAddress(); a != cfg.Cluster.Address.Addr() {
		text += fmt.Sprintf(", %s for voicemail", a)
	}
	return Finding{What: "addresses", Result: OK, Text: text}
}

func listens(socket string) bool {
	c, err := net.DialTimeout("unix", socket, time.Second)
	return err == nil && c.Close() == nil
}

func ports(cfg *config.Config) Finding {
	if listens(cfg.AdminSocket()) {
		return Finding{What: "ports", Result: OK, Text: "in use by the running node"}
	}
	wanted := map[int][]netip.AddrPort{unix.SOCK_STREAM: {cfg.Cluster.Address, cfg.Metrics.Listen, cfg.Console.Listen}}
	if cfg.TLS.Certificate == config.ACME {
		wanted[unix.SOCK_STREAM] = append(wanted[unix.SOCK_STREAM], cfg.TLS.ACMEListen)
	}
	for _, a := range []netip.Addr{cfg.SIP.Address, cfg.SIP.Address6} {
		sip := []netip.AddrPort{netip.AddrPortFrom(a, cfg.SIP.PCSCF), netip.AddrPortFrom(a, cfg.SIP.ICSCF), netip.AddrPortFrom(a, cfg.SIP.SCSCF)}
		ws, wss := cfg.WebSocket.At(a)
		wanted[unix.SOCK_DGRAM] = append(wanted[unix.SOCK_DGRAM], sip...)
		wanted[unix.SOCK_STREAM] = append(wanted[unix.SOCK_STREAM], append(sip, cfg.Secured(a), ws, wss)...)
	}
	if slices.ContainsFunc(cfg.Workers, func(w config.Worker) bool { return w.Kind == state.WebCall }) {
		proxy := []netip.AddrPort{netip.AddrPortFrom(cfg.WebCallAddress(), cfg.WebCall.Port), netip.AddrPortFrom(cfg.WebCallAddress(), cfg.WebCall.SIPPort)}
		wanted[unix.SOCK_DGRAM] = append(wanted[unix.SOCK_DGRAM], proxy...)
		wanted[unix.SOCK_STREAM] = slices.Concat(wanted[unix.SOCK_STREAM], proxy, cfg.BalancerAddresses())
	}
	return freePorts(wanted)
}

// freePorts tries addresses, by type of socket.
func freePorts(wanted map[int][]netip.AddrPort) Finding {
	for kind, all := range wanted {
		for _, at := range all {
			if at.IsValid() && inUse(kind, at) {
				return Finding{"ports", Failed, fmt.Sprintf("port %s is in use", at), "stop the process that uses it ('ss -lnptu' shows it)"}
			}
		}
	}
	return Finding{What: "ports", Result: OK, Text: "all are free"}
}

// inUse tries a port, also at an address that the machine does not have yet.
func inUse(kind int, at netip.AddrPort) bool {
	family, name := unix.AF_INET6, unix.Sockaddr(&unix.SockaddrInet6{Port: int(at.Port()), Addr: at.Addr().As16()})
	if at.Addr().Is4() {
		family, name = unix.AF_INET, &unix.SockaddrInet4{Port: int(at.Port()), Addr: at.Addr().As4()}
	}
	fd, err := unix.Socket(family, kind|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	_ = unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_FREEBIND, 1)
	if kind == unix.SOCK_STREAM { // connections that have ended are in nobody's way
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	}
	return errors.Is(unix.Bind(fd, name), unix.EADDRINUSE)
}

// Clock says whether something keeps the time of day right, and how right (adjtimex(2)).
func Clock() Finding {
	var t unix.Timex
	now := time.Now().UTC().Format(time.DateTime) + " UTC"
	if state, err := unix.Adjtimex(&t); err != nil || state == unix.TIME_ERROR {
		return Finding{"clock", Warning, now + ", not synchronised", "install chrony: the clocks of nodes must be within a second"}
	}
	return Finding{What: "clock", Result: OK, Text: fmt.Sprintf("%s, off by %d ms at most", now, t.Maxerror/1000+1)}
}

func disk(dir string) Finding {
	var s unix.Statfs_t
	err := unix.Statfs(dir, &s)
	if errors.Is(err, unix.ENOENT) && dir != filepath.Dir(dir) {
		return disk(filepath.Dir(dir))
	}
	if err != nil {
		return failure("disk", fmt.Errorf("%s: %w", dir, err), "run this as root")
	}
	return space(dir, diskspace.Of(machine.Machine{}, dir))
}

// space judges as the alarms disk_low and disk_full do.
func space(dir string, u diskspace.Usage) Finding {
	const free = "free space on that file system"
	switch u.Level(diskspace.OK) {
	case diskspace.Full:
		return Finding{"disk", Failed, fmt.Sprintf("the disk of %s is full (%s)", dir, u), free}
	case diskspace.Low:
		return Finding{"disk", Warning, fmt.Sprintf("the disk of %s is nearly full (%s)", dir, u), free}
	}
	return Finding{What: "disk", Result: OK, Text: fmt.Sprintf("%s in %s", u, dir)}
}

// socketBuffer is what a front asks for.
const socketBuffer = 4 << 20

func buffers() Finding {
	for _, name := range []string{"rmem_max", "wmem_max"} {
		text, _ := os.ReadFile("/proc/sys/net/core/" + name)
		if n, _ := strconv.Atoi(strings.TrimSpace(string(text))); n < socketBuffer {
			return Finding{"buffers", Warning, fmt.Sprintf("net.core.%s is below %d, so bursts of datagrams are lost", name, socketBuffer),
				fmt.Sprintf("run 'sysctl -w net.core.%s=%d', for a container on its host", name, socketBuffer)}
		}
	}
	return Finding{What: "buffers", Result: OK, Text: "socket buffers of 4 MB are allowed"}
}

func certificate(cfg *config.Config) Finding {
	_, loaded := identity.Load(cfg.Node.DataDir, cfg.Node.Name)
	c, err := pki.ReadNode(identity.Dir(cfg.Node.DataDir))
	if err = cmp.Or(loaded, err, identity.CheckExpiry(c)); err != nil {
		return failure("certificate", err, "run this as root")
	}
	f := Finding{What: "certificate", Result: OK, Text: "valid until " + c.NotAfter.Format(time.DateOnly)}
	if c.Overdue(time.Now()) {
		f.Result, f.Do = Warning, "run 'bellwether cluster renew' while a voter is up"
	}
	return f
}

func forPhones(cfg *config.Config) Finding {
	const replace = "replace the files named in the tls section (no restart needed)"
	c, err := sipcert.New(cfg, nil).Status()
	if err != nil {
		return Finding{"tls", Failed, err.Error(), replace}
	}
	whom := "phones"
	if cfg.Standalone {
		whom = "browsers"
	}
	return expiry(c, whom, replace)
}

func expiry(c *x509.Certificate, whom, replace string) Finding {
	f := Finding{"tls", Warning, "the certificate for " + whom + " expires on " + c.NotAfter.Format(time.DateOnly), replace}
	if !sipcert.Ending(c, time.Now()) {
		f.Result, f.Do = OK, ""
	}
	return f
}
