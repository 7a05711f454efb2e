package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"bellwether/appliance/lab/bench/hss"
	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/cscf/digest"
)

const (
	realm       = "ims.test"
	readyWithin = 30 * time.Second
)

// system is what is measured.
type system interface {
	fmt.Stringer
	// start starts it, with its files in a directory, for these users.
	start(ctx context.Context, dir string, users []string) error
	// proxy is where the phones send to.
	proxy() netip.AddrPort
	// registers is the scenario by which phones register.
	registers() string
	// processes are the ids of all its processes.
	processes() []int
	stop() error
}

// profile is how Bellwether is configured.
type profile string

const (
	full     profile = "full"
	sameWork profile = "same work" // as near to a plain registrar and proxy as can be
)

// sip are the lines of a profile in that section.
var sip = map[profile][]string{sameWork: {"without_challenge: true", "without_ims_headers: true", "session_expires: 0"}}

// bellwether is one node with a worker of each kind.
type bellwether struct {
	binary    string
	isolation string
	profile   profile
	c         *localcluster.Cluster
}

func (b *bellwether) String() string {
	return fmt.Sprintf("Bellwether, %s, isolation: %s", b.profile, b.isolation)
}
func (b *bellwether) proxy() netip.AddrPort { return b.c.Nodes[0].P() }

func (b *bellwether) registers() string {
	if b.profile == sameWork {
		return "plain_register.xml"
	}
	return "register.xml"
}
func (b *bellwether) processes() []int {
	return append(b.c.Nodes[0].Processes(""), b.c.Nodes[0].PID())
}

func (b *bellwether) stop() error {
	if b.c == nil {
		return nil
	}
	return b.c.Stop()
}

func (b *bellwether) start(ctx context.Context, dir string, users []string) (err error) {
	b.c, err = localcluster.Create(localcluster.Spec{
		Dir: dir, Binary: b.binary, Domain: realm, Isolation: b.isolation, SIP: sip[b.profile],
		Nodes: []localcluster.NodeSpec{{Name: "n1", Address: netip.MustParseAddr("127.0.1.1"), Workers: []string{"p1", "i1", "s1"}}},
		PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9790,
		Flood: []string{"per_source: 0", "per_phone: 0", "failures: 0", "strangers: 0"},
	})
	if err == nil {
		err = b.c.Start()
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	if err := b.c.WaitReady(ctx); err != nil {
		return err
	}
	var all []api.NewSubscriber
	for _, u := range users {
		impi := u + "@" + realm
		all = append(all, api.NewSubscriber{IMPI: impi, Realm: realm, Identities: []api.Identity{{URI: "sip:" + impi}},
			HA1: api.Credentials{MD5: digest.HA1(digest.MD5, impi, realm, password(u))}}) // sipp knows no other
	}
	_, err = b.c.Nodes[0].Admin.ImportSubscribers(ctx, all)
	return err
}

// password is that of a user, as the stub HSS has it.
func password(user string) string { return "pw" + strings.TrimPrefix(user, "u") }

//go:embed files
var files embed.FS

// modules is where Debian has those of Kamailio, for any processor.
const modules = "/usr/lib/*/kamailio/modules"

// kamailio is one or more instances of Kamailio, each with its configuration.
type kamailio struct {
	name      string
	instances []string
	register  string // scenario
	running   []*exec.Cmd
	end       func() // of the HSS
}

func (k *kamailio) String() string    { return k.name }
func (k *kamailio) registers() string { return k.register }

// proxy is where the first instance listens, as its configuration says.
func (k *kamailio) proxy() netip.AddrPort { return netip.MustParseAddrPort("127.0.0.11:5060") }

func (k *kamailio) processes() (all []int) {
	for _, cmd := range k.running {
		all = append(all, localcluster.Group(cmd.Process.Pid)...)
	}
	return all
}

func (k *kamailio) start(ctx context.Context, dir string, users []string) error {
	if where, err := filepath.Glob(modules); err != nil || len(where) != 1 {
		return errors.New("the modules of Kamailio are not in " + modules + "; install its packages")
	}
	if err := writeHashes(dir, users); err != nil {
		return err
	}
	l, err := net.Listen("tcp", "127.0.0.10:3868")
	if err != nil {
		return fmt.Errorf("start the HSS: %w", err)
	}
	hctx, cancel := context.WithCancel(ctx)
	server := &hss.Server{Realm: realm, SCSCF: "sip:127.0.0.13:5060"}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		server.Serve(hctx, l)
	}()
	k.end = func() {
		cancel()
		<-ended
	}
	for _, name := range k.instances {
		if err := k.run(dir, name); err != nil {
			return err
		}
	}
	// The I- and the S-CSCF ask the HSS; the P-CSCF is up before them.
	for tries := 0; len(k.instances) > 1 && server.Peers() < 2; tries++ {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(100 * time.Millisecond):
		}
		if tries > 200 {
			return fmt.Errorf("Kamailio does not come up; see its logs:\n%s", logs(dir))
		}
	}
	return nil
}

// writeHashes writes the table of db_text that digest.cfg loads at its start.
func writeHashes(dir string, users []string) error {
	var b strings.Builder
	b.WriteString("key_name(str) key_type(int) value_type(int) key_value(str) expires(int)\n")
	for _, u := range users {
		fmt.Fprintf(&b, "%s:0:0:%s:0\n", u, digest.HA1(digest.MD5, u+"@"+realm, realm, password(u)))
	}
	return os.WriteFile(filepath.Join(dir, "ha1"), []byte(b.String()), 0o600)
}

// unpack writes the configurations and the scenarios.
func unpack(dir string) error {
	where, _ := filepath.Glob(modules) // kamailio.start checks it
	r := strings.NewReplacer("@DIR@", dir, "@MODULES@", strings.Join(where, ":"))
	all, err := files.ReadDir("files")
	if err != nil {
		return err
	}
	for _, f := range all {
		text, err := files.ReadFile("files/" + f.Name())
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, f.Name()), []byte(r.Replace(string(text))), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// run starts an instance, with the allocator that serves it best.
func (k *kamailio) run(dir, name string) error {
	log, err := os.Create(filepath.Join(dir, name+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command("/usr/sbin/kamailio", "-DD", "-E", "-x", "fm", "-X", "fm", "-m", "512", "-M", "16", "-f", name+".cfg", "-w", dir)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	k.running = append(k.running, cmd)
	return nil
}

// logs are the ends of all logs in a directory.
func logs(dir string) string {
	var b strings.Builder
	names, _ := filepath.Glob(filepath.Join(dir, "*.log"))
	for _, n := range names {
		text, _ := os.ReadFile(n)
		fmt.Fprintf(&b, "%s: %s\n", filepath.Base(n), text[max(0, len(text)-500):])
	}
	return b.String()
}

// stop ends all instances. It is an error if one has crashed before.
func (k *kamailio) stop() (err error) {
	for i, cmd := range k.running {
		stop := time.AfterFunc(10*time.Second, func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
		stop.Stop()
		if s := cmd.ProcessState.Sys().(syscall.WaitStatus); !s.Exited() || s.ExitStatus() != 0 {
			err = errors.Join(err, fmt.Errorf("%s ended with %v", k.instances[i], cmd.ProcessState))
		}
	}
	if k.end != nil {
		k.end()
	}
	return err
}
