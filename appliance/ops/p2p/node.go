package p2p

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"bellwether/appliance/sys/durable"
	"bellwether/appliance/sys/smallfile"
	"bellwether/controller/machine"
	"bellwether/cscf/pn"
	"bellwether/cscf/pn/calls"
	"bellwether/cscf/report/cdr/replica"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/home"
	"bellwether/ha"
	"bellwether/ha/chord"
	"bellwether/ha/chord/overlay"
	"bellwether/media/mediaserver/filestore"
)

// The files of a PN's directory.
const (
	settingsFile = "pn.json"
	journalDir   = "journal"
	callsDir     = "calls"
	socketFile   = "admin.sock"
)

const (
	// DefaultDir is the directory of the PN that the package runs as a service.
	DefaultDir = "/var/lib/bellwether-pn"
	// WorkerDir is the directory of a cluster node's PN, in the node's data directory.
	WorkerDir = "pn"
	// DefaultPromoteAbove is that of Settings.PromoteAbove.
	DefaultPromoteAbove = 5000
)

// settingsVersion is the format of the directory. Version 1 has no audio files, and no CA.
const settingsVersion = 2

// ErrNoPN means that a directory has no PN.
var ErrNoPN = errors.New("has no PN")

// Settings describe one PN. Their JSON is stored.
type Settings struct {
	Version   int        `json:"version"`
	Ring      Ring       `json:"ring"`
	Address   netip.Addr `json:"address"`
	Public    netip.Addr `json:"public_address,omitzero"` // behind a 1:1 NAT
	SIPPort   uint16     `json:"sip_port"`
	RingPort  uint16     `json:"ring_port"`
	Bootstrap string     `json:"bootstrap,omitempty"`
	NewRing   bool       `json:"new_ring,omitempty"` // found a ring if no bootstrap peer answers
	Ordinary  bool       `json:"ordinary,omitempty"` // the PN joins as an ordinary node
	// Forward says whether the PN forwards for others while it is an ordinary node; nil, as version 0.2.0 has stored it: yes.
	Forward *bool `json:"forward,omitempty"`
	// Former is the address that version 0.2.0 has stored for a worker by default: see keepingAddress.
	Former netip.Addr `json:"-"`
	// CA says that the ring has a CA of its own, so that its secret admits no PN. For a new PN
	// without a token, it makes one.
	CA bool `json:"ca,omitempty"`
	// PromoteAbove is how many users this PN owns before it has an ordinary node promoted; 0: never.
	PromoteAbove int `json:"promote_above,omitempty"`
	// CDRKeepDays is how long a PN of a standalone ring keeps call records; nil: defaultKeepDays, 0: it keeps none.
	CDRKeepDays *int `json:"cdr_keep_days,omitempty"`
	// PEM files for the phones' TLS; "": there is none.
	Certificate string `json:"tls_certificate,omitempty"`
	Key         string `json:"tls_key,omitempty"`
	// The ports of SIP over WebSocket; 0: none.
	WSPort  uint16 `json:"ws_port,omitempty"`
	WSSPort uint16 `json:"wss_port,omitempty"`
	// Metrics is where Prometheus scrapes the PN; zero: no port is opened.
	Metrics netip.AddrPort `json:"metrics_listen,omitzero"`
	// BackupHook is the program that copies each backup off the machine; "": none.
	BackupHook string `json:"backup_hook,omitempty"`
}

func (s Settings) reached(port uint16) netip.AddrPort {
	return netip.AddrPortFrom(cmp.Or(s.Public, s.Address), port)
}

// forwardAtJoin returns Forward of a new PN.
func (s Settings) forwardAtJoin() *bool {
	if !s.Ordinary {
		return nil
	}
	return new(s.Forward != nil && *s.Forward)
}

// SIP is where phones reach the PN.
func (s Settings) SIP() netip.AddrPort { return s.reached(s.SIPPort) }

// Peer is the PN's name in the ring.
func (s Settings) Peer() chord.Peer { return chord.Peer(s.reached(s.RingPort).String()) }

func (s Settings) dial(m machine.Machine) dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		return m.Dial(ctx, net.Dialer{LocalAddr: &net.TCPAddr{IP: s.Address.AsSlice()}}, network, address)
	}
}

// Node is a PN that is to run.
type Node struct {
	Dir     string
	Version string // of the program
	Log     *slog.Logger
	// Name is given to the PN as soon as it is in the ring. Without one it proposes DefaultName.
	Name, DefaultName string
	// Ready is called once phones are served.
	Ready func(Settings)
	// Links, if not nil, may wrap the Listener and the Dial of the PN's links.
	Links func(*overlay.Config)
	// Machine opens the sockets.
	Machine machine.Machine
	// LastExit says how the process ended that this one replaces; "" if it replaces none.
	LastExit string

	worker  *worker      // nil: the node is no worker of a cluster
	process role.Process // of a worker
}

// Create is Run for a new PN. The settings are stored once it is in the ring.
func (n Node) Create(ctx context.Context, s Settings) error {
	if _, err := Load(n.Dir); !errors.Is(err, ErrNoPN) {
		return cmp.Or(err, fmt.Errorf("%s has a PN already; start it with bellwether pn run, or choose another --dir", n.Dir))
	}
	if err := os.MkdirAll(n.Dir, 0o700); err != nil {
		return fmt.Errorf("make the PN's directory: %w", err)
	}
	journal := filepath.Join(n.Dir, journalDir)
	if err := os.Mkdir(journal, 0o700); err != nil {
		return fmt.Errorf("%w; if no PN is joining there, remove it or choose another --dir", err)
	}
	s.Version = settingsVersion
	s.Forward = s.forwardAtJoin()
	stored := false
	s, err := n.enrol(ctx, s, s.dial(n.Machine))
	if err == nil {
		err = n.serve(ctx, s, func() error {
			err := n.save(s)
			stored = err == nil
			return err
		})
	}
	if !stored {
		err = errors.Join(err, os.RemoveAll(filepath.Join(n.Dir, TrustFile)), os.RemoveAll(journal), os.RemoveAll(filepath.Join(n.Dir, callsDir)), n.setAside(filestore.Folder),
			os.RemoveAll(filepath.Join(n.Dir, ha.ClockFile)))
	}
	return err
}

func (n Node) save(s Settings) error {
	text, _ := json.MarshalIndent(s, "", "  ") // its types always encode
	return durable.WriteFile(filepath.Join(n.Dir, settingsFile), append(text, '\n'), 0o600)
}

// markUpgraded keeps an earlier program, which would find no audio, from running in the directory.
func (n Node) markUpgraded() {
	if s, err := Load(n.Dir); err == nil && s.Version < settingsVersion {
		s.Version = settingsVersion
		if err := n.save(s); err != nil {
			n.Log.Warn("raise the version of the PN's directory", "err", err)
		}
	}
}

// Run serves the directory's PN until ctx ends, or until it has left the ring. Then its
// settings are removed, and its journal is set aside: the other PNs may fail meanwhile.
func (n Node) Run(ctx context.Context) error {
	s, err := Load(n.Dir)
	if err != nil {
		return err
	}
	return n.serve(ctx, s, func() error { return nil })
}

// errDiskIsBack ends a run of a PN, since a journal that has failed must be opened anew.
var errDiskIsBack = errors.New("the disk is writable again")

// openJournal opens a journal, and ends ctx by restart when that has failed and would work again.
func (n Node) openJournal(ctx context.Context, restart context.CancelCauseFunc, s Settings, name string, clock *ha.SteadyClock) (*ha.Journal, error) {
	dir, failed := filepath.Join(n.Dir, name), make(chan struct{})
	j, err := ha.OpenJournal(dir, ha.Options{
		Identity: fmt.Sprintf("pn %x", s.Ring.key(name)[:8]), Log: n.Log, OnFail: func(error) { close(failed) },
		Clock: clock, Salvage: true, Watermark: filepath.Join(dir, "watermark"), // the ring restores what is missing
	})
	if errors.Is(err, ha.ErrLocked) {
		return nil, fmt.Errorf("the PN of %s is already running", n.Dir)
	} else if err != nil {
		return nil, fmt.Errorf("open %s: %w", dir, err)
	}
	go func() {
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-failed:
				if time.Sleep(time.Second); j.Probe() == nil {
					restart(errDiskIsBack)
				}
			}
		}
	}()
	return j, nil
}

// retire removes the settings and the keys of a PN that has left, and sets its journals and its audio aside.
func (n Node) retire() error {
	err := os.Remove(filepath.Join(n.Dir, settingsFile))
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return errors.Join(err, os.RemoveAll(filepath.Join(n.Dir, TrustFile)), n.setAside(ha.ClockFile, journalDir, callsDir, filestore.Folder, replica.OwnDir, replica.CopiesDir))
}

func (n Node) setAside(names ...string) error {
	suffix := ".left-" + time.Now().UTC().Format("20060102T150405.000")
	var errs []error
	for _, name := range names {
		errs = append(errs, os.Rename(filepath.Join(n.Dir, name), filepath.Join(n.Dir, name+suffix)))
	}
	return errors.Join(slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, fs.ErrNotExist) })...)
}

// serve runs a PN, and calls joined and Ready when it is in the ring for the first time.
func (n Node) serve(ctx context.Context, s Settings, joined func() error) error {
	started := sync.OnceValue(func() error {
		err := joined()
		if err == nil {
			n.Ready(s)
		}
		return err
	})
	for queue := calls.NewQueue(n.Log); ; {
		run, restart := context.WithCancelCause(ctx)
		err := n.runOnce(run, restart, s, queue, started)
		if restart(nil); !errors.Is(context.Cause(run), errDiskIsBack) || ctx.Err() != nil {
			return err
		}
		n.Name = "" // it may have been changed since
		n.LastExit = ""
		n.Log.Warn("restarting the PN", "cause", errDiskIsBack)
	}
}

func (n Node) runOnce(ctx context.Context, restart context.CancelCauseFunc, s Settings, queue *calls.Queue, started func() error) (err error) {
	clock := ha.OpenSteadyClock(n.Machine.RealDir(n.Dir), n.Log)
	store, err := n.openJournal(ctx, restart, s, journalDir, clock)
	if err != nil {
		return err
	}
	stopClock := clock.Start()
	left := false
	defer func() {
		stopClock()
		if err = errors.Join(err, store.Close()); left {
			err = errors.Join(err, n.retire())
		}
	}()
	cfg := n.config(s, store)
	cfg.Ring.Clock = clock
	n.withCalls(&cfg, s, queue)
	if cfg.Records.Queue != nil {
		records, errOpen := n.openJournal(ctx, restart, s, callsDir, clock)
		if errOpen != nil {
			return errOpen
		}
		defer func() { err = errors.Join(err, records.Close()) }()
		queue.Open(records)
	}
	socket, err := n.listenAdmin()
	if err != nil {
		return err
	}
	defer func() { _ = socket.Close() }()
	t, err := n.openTrust(s, cfg.Ring.Dial)
	if err != nil {
		return err
	}
	n.markUpgraded()
	served, stopAdmin := n.attachAdmin(ctx, socket, s, &cfg)
	defer stopAdmin()
	defer t.attach(&cfg)()
	cfg.Ring.MayForward = func() bool { return s.Forward == nil || *s.Forward }
	p, err := n.startPN(ctx, s, cfg)
	if err != nil {
		return err
	}
	defer func() {
		p.Close() // waits for a leave that the ring already knows of
		select {
		case <-p.Left():
			left = true
		default:
		}
	}()
	defer n.name(ctx, p, s)()
	if err := started(); err != nil {
		return err
	}
	if n.worker != nil {
		n.worker.run(ctx, p)
	}
	served()
	return nil
}

func (n Node) config(s Settings, store *ha.Journal) pn.Config {
	cfg := pn.Config{
		Home: home.Network{Domain: s.Ring.Domain, Aliases: s.Ring.Aliases}, Secret: s.Ring.key("sip"),
		SIP: netip.AddrPortFrom(s.Address, s.SIPPort), Public: s.Public, Log: n.Log, Machine: n.Machine,
		AudioDir: filepath.Join(n.Dir, filestore.Folder), WSPort: s.WSPort, WSSPort: s.WSSPort,
		Ring: overlay.Config{
			Self: s.Peer(), Bootstrap: s.Bootstrap, NewRing: s.NewRing, Ordinary: s.Ordinary, PromoteAbove: s.PromoteAbove, Store: store, Log: n.Log,
			Dial: s.dial(n.Machine),
		},
	}
	if n.worker != nil {
		cfg.Records.Charge = n.worker.charge
	}
	return cfg
}

// startPN adds the certificate for phones and the ring's port to a configuration, and starts its PN.
func (n Node) startPN(ctx context.Context, s Settings, cfg pn.Config) (*pn.PN, error) {
	if s.Certificate != "" {
		certificate, err := smallfile.KeyPair(s.Certificate, s.Key)
		if err != nil {
			return nil, fmt.Errorf("read the certificate for phones: %w", err)
		}
		cfg.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}, MinVersion: tls.VersionTLS12}
	}
	var err error
	if cfg.Ring.Listener, err = n.Machine.Listen(net.ListenConfig{}, "tcp", netip.AddrPortFrom(s.Address, s.RingPort).String()); err != nil {
		return nil, fmt.Errorf("open the ring port: %w", err)
	}
	if n.Links != nil {
		n.Links(&cfg.Ring)
	}
	return pn.Start(ctx, cfg)
}
