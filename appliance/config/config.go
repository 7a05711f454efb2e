// Package config reads the YAML file of a node.
//
// Reading is strict: a key that does not exist, a value of the wrong type, an
// address that cannot work or two ports that clash are problems, and every
// problem of the file is reported at once, with its line and with what to
// write instead. Nothing is guessed and nothing is read from the environment.
//
// The package opens no sockets and does not look at the machine's addresses:
// a well-formed address of another machine passes here and fails where it is
// bound. A Config that Parse returned is complete: defaults are filled in and
// every address, name and range has been checked, so its users check nothing.
// Anchors, aliases and more than one document are refused, so the memory that
// a file costs is bounded by its size (at most MaxSize bytes).
package config

import (
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"bellwether/controller/front/hep"
	"bellwether/controller/state"
)

// MaxSize is the largest file that is read, in bytes.
const MaxSize = 1 << 20

// Isolation says how a node's work is spread over processes.
type Isolation string

const (
	// Process runs a front process and a worker process under the supervisor.
	Process Isolation = "process"
	// None runs everything in one process, for very small machines.
	None Isolation = "none"
)

// Kind is the role of a worker.
type Kind = state.Kind

// The kinds that a node runs by default; controller/state lists all kinds.
const (
	PCSCF = state.PCSCF
	ICSCF = state.ICSCF
	SCSCF = state.SCSCF
)

// Config is everything that one node is told.
type Config struct {
	File    string // where it was read from
	Text    string // of that file then, if Load has read it
	Node    Node
	Cluster Cluster
	SIP     SIP
	TLS     TLS
	Workers []Worker // without the key one of each default kind, such as n1-p, n1-i and n1-s; none where the list is empty
	Flood   Flood
	CDR     CDR
	Backup  Backup
	Trace   Trace
	HEP     hep.Config // without a NodeName, Node.Name is sent
	Metrics Metrics
	Log     Log
	Alarms  Alarms
	Console Console
	WebCall WebCall

	WebSocket WebSocket
	Voicemail Voicemail
	PN        PN
	Diameter  Diameter

	// Standalone: the file has the section webcall, and none of cluster, sip and workers.
	Standalone bool
	Located    netip.Addr // by ServeAt
	OwnAddress netip.Addr // by FindOwnAddress
}

// sections returns the parts of the file that are each defined in one place. The
// settings of a worker kind are a field of Config and an entry here.
func sections() []section {
	return []section{webSocketSection(), cdrSection(), backupSection(), traceSection(), hepSection(), webCallSection(), voicemailSection(), pnSection(), diameterSection()}
}

// Node names this machine and its directories.
type Node struct {
	Name      string
	DataDir   string // absolute; survives restarts
	RunDir    string // absolute; sockets
	Isolation Isolation
	SyncCalls bool // the answer and the end of a call wait for the disk
}

// Cluster names the controllers, of which this node is one.
type Cluster struct {
	Address     netip.AddrPort // the TLS port between nodes; replication also uses the next one
	Controllers []Controller   // 1, 3 or 5
}

// Controller is a member of the cluster's Raft group.
type Controller struct {
	Name    string
	Address netip.AddrPort
}

// SIP is what the node shows to phones and to other SIP networks.
type SIP struct {
	Domain  string     // home network domain, lower case
	Aliases []string   // names and addresses that mean Domain
	Address netip.Addr // service address of this node's groups, IPv4 or IPv6
	// Second service address, IPv6, where Address is IPv4; the zero value if
	// there is none.
	Address6 netip.Addr
	// Interface that gets service addresses which this machine does not have; "":
	// the one in whose subnet they are.
	Interface string
	PCSCF     uint16 // entry ports
	ICSCF     uint16
	SCSCF     uint16
	T1        time.Duration // RFC 3261 §17.1.1.1
	// NATKeepAlive is the interval of keep-alives for phones behind a NAT, 0 for none.
	NATKeepAlive     time.Duration
	EmergencyNumbers []string // answered 380 unless a subscriber has the number
	EmergencyDoubt   string   // why the text of EmergencyNumbers may mean others
	// Registration intervals that the S-CSCF grants.
	MinExpires     time.Duration
	MaxExpires     time.Duration
	DefaultExpires time.Duration
	// Session timers (RFC 4028): the interval that the S-CSCF asks for, 0 for
	// none, and the shortest one that it takes.
	SessionExpires time.Duration
	MinSE          time.Duration
	// Whether digest credentials without qop are taken, each challenge for one
	// REGISTER (RFC 2069 phones).
	DigestWithoutQOP bool
	// WithoutChallenge registers every subscriber without asking who it is, and
	// WithoutIMSHeaders leaves out what only charging and roaming need. With both a node
	// does what a plain registrar and proxy does, for comparing the two.
	WithoutChallenge, WithoutIMSHeaders bool
}

// Worker is one serving role of this node.
type Worker struct {
	ID   string
	Kind Kind
	// Services are those that an I-CSCF is limited to; nil: it is for all.
	Services []string
}

// Flood says how much a front lets in, in messages or connections a second on
// average; more come through in a burst. 0 is no limit.
type Flood struct {
	PerSource   int           // messages of one address outside the flows of registered phones
	PerPhone    int           // messages over the flow of one registered phone
	Failures    int           // messages of one address that were refused or malformed
	Connections int           // attempts of one address
	Strangers   int           // requests of all addresses together from outside known flows that cost a worker something
	Ban         time.Duration // the first automatic ban of an address that goes on; 0: none
}

// Alarms says where alarms are sent.
type Alarms struct {
	Webhook string // http or https URL; empty: none
	Syslog  string // local, udp://HOST:PORT or tcp://HOST:PORT; empty: none
}

// CDR is about the call records in DataDir/cdr.
type CDR struct {
	KeepDays int // files of more days ago are removed; 0: none are written
}

// Trace is about the SIP messages that are kept for bellwether call trace.
type Trace struct {
	MemoryMB int // of the worker process; 0: none are kept
}

// Console is about the terminal screens by SSH.
type Console struct {
	Listen         netip.AddrPort // any address of the machine, or all; the zero value: there is no console
	AuthorizedKeys string         // file of the people who may log in
	Idle           time.Duration  // after which a session without a key press ends; 0: never
}

// Metrics says where /metrics, /livez and /readyz are served.
type Metrics struct {
	Listen netip.AddrPort // any address of the machine, or all; loopback by default
}

// AdminSocket is the path of the admin API's unix socket.
func (c *Config) AdminSocket() string { return filepath.Join(c.Node.RunDir, "admin.sock") }

// Load reads and checks the file at path.
// Errors about its content are Problems.
func Load(path string) (*Config, error) {
	data, err := read(path)
	if err != nil {
		return nil, err
	}
	c, err := Parse(path, data)
	if err == nil {
		c.Text = string(data)
	}
	return c, err
}

// Socket finds the admin socket of the node that runs with the file at path.
// What else is wrong in the file, which may just be being edited, does not keep
// anybody from that node.
func Socket(path string) (string, error) {
	data, err := read(path)
	if err != nil {
		return "", err
	}
	r := &reader{file: path, lines: map[string]int{}}
	root := r.document(data)
	if root == nil {
		return "", r.sorted()
	}
	socket := r.config(root).AdminSocket()
	if len(r.problems) > 0 {
		if _, err := os.Stat(socket); err != nil {
			return "", r.sorted()
		}
	}
	return socket, nil
}

func read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, MaxSize+1))
	if err != nil {
		return nil, fmt.Errorf("read configuration: %w", err)
	}
	return data, nil
}
