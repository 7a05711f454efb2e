package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"bellwether/appliance/lab/bench/hss"
	"bellwether/appliance/lab/localcluster"
	"bellwether/controller/api"
	"bellwether/cscf/hss/digest"
)

const (
	realm       = "ims.test"
	readyWithin = 30 * time.Second
)

// subnet is 127.0.N.0/24, which holds the servers of one system.
type subnet byte

const (
	firstSubnet subnet = 200
	subnets            = 32 // far more than run at once
)

func (s subnet) String() string        { return fmt.Sprintf("127.0.%d", byte(s)) }
func (s subnet) host(n int) netip.Addr { return netip.AddrFrom4([4]byte{127, 0, byte(s), byte(n)}) }

// system is what is measured.
type system interface {
	fmt.Stringer
	// start starts it, with its files in a directory, for these users.
	start(ctx context.Context, dir string, in subnet, users []string) error
	// proxy is where a user's phone sends to.
	proxy(user string) netip.AddrPort
	// registers is the scenario by which phones register.
	registers() string
	// processes are the ids of all its processes.
	processes() []int
	stop() error
}

// bellwether is a cluster whose nodes have a worker of each kind.
type bellwether struct {
	binary string
	nodes  int
	apart  bool // each node runs its own copy of the program, as on its own machine
	c      *localcluster.Cluster
}

func (b *bellwether) String() string    { return fmt.Sprintf("Bellwether, cluster of %d", b.nodes) }
func (b *bellwether) registers() string { return "register.xml" }

// proxy spreads the phones by a hash, so that a caller's node says nothing about the callee's.
func (b *bellwether) proxy(user string) netip.AddrPort {
	return b.c.Nodes[crc32.ChecksumIEEE([]byte(user))%uint32(b.nodes)].P()
}

func (b *bellwether) processes() (all []int) {
	for _, n := range b.c.Nodes {
		all = append(append(all, n.Processes("")...), n.PID())
	}
	return all
}

func (b *bellwether) stop() error {
	if b.c == nil {
		return nil
	}
	return b.c.Stop()
}

func (b *bellwether) start(ctx context.Context, dir string, in subnet, users []string) (err error) {
	var nodes []localcluster.NodeSpec
	for i := range b.nodes {
		n := fmt.Sprint(i + 1)
		nodes = append(nodes, localcluster.NodeSpec{Name: "n" + n, Address: in.host(i + 1), Workers: []string{"p" + n, "i" + n, "s" + n}})
		if b.apart {
			nodes[i].Binary = filepath.Join(dir, "bellwether"+n)
			if err := copyProgram(nodes[i].Binary, b.binary); err != nil {
				return err
			}
		}
	}
	b.c, err = localcluster.Create(localcluster.Spec{
		Dir: dir, Binary: b.binary, Domain: realm, Nodes: nodes,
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
	if _, err := b.c.Nodes[0].Admin.ImportSubscribers(ctx, all); err != nil {
		return err
	}
	return b.awaitStandbys(ctx)
}

// awaitStandbys returns when all standbys are in sync, so that the load is replicated.
func (b *bellwether) awaitStandbys(ctx context.Context) error {
	for b.nodes > 1 {
		all, err := b.c.Nodes[0].Admin.Workers(ctx)
		if err == nil && !slices.ContainsFunc(all, func(w api.Worker) bool { return !w.Synced }) {
			break
		}
		select {
		case <-ctx.Done():
			return errors.New("the standbys are not in sync")
		case <-time.After(100 * time.Millisecond):
		}
	}
	return nil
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
	subnet    subnet
	running   []*exec.Cmd
	end       func() // of the HSS
}

func (k *kamailio) String() string    { return k.name }
func (k *kamailio) registers() string { return k.register }

// proxy is where the first instance listens, as its configuration says.
func (k *kamailio) proxy(string) netip.AddrPort { return netip.AddrPortFrom(k.subnet.host(11), 5060) }

func (k *kamailio) processes() (all []int) {
	for _, cmd := range k.running {
		all = append(all, localcluster.Group(cmd.Process.Pid)...)
	}
	return all
}

func (k *kamailio) start(ctx context.Context, dir string, in subnet, users []string) error {
	if where, err := filepath.Glob(modules); err != nil || len(where) != 1 {
		return errors.New("the modules of Kamailio are not in " + modules + "; install its packages")
	}
	if err := writeHashes(dir, users); err != nil {
		return err
	}
	k.subnet = in
	l, err := net.Listen("tcp", in.String()+".10:3868")
	if err != nil {
		return fmt.Errorf("start the HSS: %w", err)
	}
	hctx, cancel := context.WithCancel(ctx)
	server := &hss.Server{Realm: realm, SCSCF: "sip:" + in.String() + ".13:5060"}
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
func unpack(dir string, in subnet, children int) error {
	where, _ := filepath.Glob(modules) // kamailio.start checks it
	r := strings.NewReplacer("@DIR@", dir, "@NET@", in.String(), "@CHILDREN@", fmt.Sprint(children), "@MODULES@", strings.Join(where, ":"))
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
