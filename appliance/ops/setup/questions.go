// Package setup makes a machine on which the package is installed a node or a PN: it knows the
// questions of the first boot, and carries the answers out.
//
// It shows nothing (package wizard), and changes no node that is set up. It leaves the
// machine's own addresses, name and passwords alone.
//
// Invariants: nothing is changed before the last answer; the configuration, by which the
// service starts, is written last and whole; nothing that a node has written is removed.
//
// Failure modes: where a step fails, those before it are undone, and the same token can be
// used again unless the join was complete. What is not confirmed in time is taken back, see Trial.
package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/user"
	"slices"
	"strings"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/checkup"
	"bellwether/appliance/sys/hostaddr"
	"bellwether/appliance/sys/smallfile"
	"bellwether/appliance/trust/joining"
	"bellwether/tui/wizard"
)

// Keys of the answers.
const (
	cluster, token, fingerprint           = "cluster", "token", "fingerprint"
	name, address, nodes, domain          = "name", "address", "nodes", "domain"
	service, administrator                = "service_address", "administrator"
	certificate, certificateFile, keyFile = "certificate", "certificate_file", "key_file"
	review                                = "review"
)

// Answers that have a meaning.
const join, none, imported = "join", "none", "import"

const clusterPort = 7400

const clusterAddressText = "At which address do the other nodes reach this machine? It must be static."

// Machine is what the questions know of where they are asked.
type Machine struct {
	Name      string
	Addresses []netip.Prefix
	Taken     func(netip.Addr) bool // by another machine
	PortInUse func(uint16) bool
	Hook      hostaddr.Hook // if installed, a service address may be in any subnet
	Check     func(*config.Config) []checkup.Finding
	// Offset is that of the clock from the founder's of a token; an error if it is too large.
	Offset func(joining.Token) (time.Duration, error)

	offset time.Duration // of the last token
}

// Here is this machine.
func Here(ctx context.Context) *Machine {
	host, _ := os.Hostname() // then none is proposed
	host, _, _ = strings.Cut(strings.ToLower(host), ".")
	return &Machine{Name: host, Addresses: hostaddr.Own(), Taken: hostaddr.Taken, PortInUse: checkup.PortInUse, Hook: hostaddr.SystemHook(), Check: checkup.Machine,
		Offset: func(t joining.Token) (time.Duration, error) { return joining.Probe(ctx, t, time.Now) }}
}

// Next is the wizard.Script.
func (m *Machine) Next(a wizard.Answers) (wizard.Question, bool) {
	var all []wizard.Question
	switch {
	case IsRing(a):
		all = m.ringQuestions(a)
	case IsWebCall(a):
		all = m.webCallQuestions(a)
	case a[cluster] == join || a[cluster] == witness:
		all = append(m.joining(a), m.common(a)...)
	default:
		all = append(m.founding(a), m.common(a)...)
	}
	for _, q := range slices.Concat([]wizard.Question{m.first()}, all) {
		if a[q.Key] == "" {
			return q, true
		}
	}
	if IsRing(a) {
		return wizard.Question{}, false
	}
	return m.review(a), a[review] == ""
}

func (m *Machine) first() wizard.Question {
	return wizard.Question{
		Key: cluster, Title: "Cluster", Default: "new",
		Text: []string{"This machine becomes a node of Bellwether. Nothing is changed before the last step.", "",
			"Addresses: " + strings.Trim(fmt.Sprint(m.Addresses), "[]"), "Clock: " + checkup.Clock().Error()},
		Choices: []wizard.Choice{
			{Value: "new", Means: "create a cluster, with this machine as its first node"}, {Value: join, Means: "join a cluster, with a token from one of its nodes"},
			{Value: newRing, Means: "create a P2P-SIP ring, which needs no quorum or common subnet"}, {Value: joinRing, Means: "join a ring, with a token from any of its PNs"},
			{Value: witness, Means: "join two nodes as their third voter, for automatic failover"},
			{Value: webCalls, Means: "web calls for an existing PBX: a call button for your site"},
			{Value: mobile, Means: "create a cluster for a private mobile network (VoLTE)"},
		},
		Check: func(string) error {
			if len(m.Addresses) == 0 {
				return errors.New("this machine has no address; configure its network, then run this again")
			}
			return nil
		},
	}
}

func (m *Machine) founding(a wizard.Answers) []wizard.Question {
	return slices.Concat([]wizard.Question{
		{Key: name, Title: "Name", Default: m.Name, Text: []string{"What is this node called?"}, Check: config.CheckName},
		m.addressQuestion(clusterAddressText),
		{Key: nodes, Title: "Other nodes", Text: []string{
			"Name the one, two or four other machines with their addresses, as in", "  n2=192.0.2.2 n3=192.0.2.3",
			"Enter none to begin with a single node, without failover. Nodes can be added later.",
		}, Check: func(s string) error {
			_, err := members(a[name] + "=" + a[address] + " " + s)
			return err
		}},
	}, witnessQuestions(a), networkQuestions(a))
}

func domainQuestion() wizard.Question {
	return wizard.Question{Key: domain, Title: "SIP domain", Text: []string{"What is the domain after the @ in your users' addresses, such as example.org?"}, Check: config.CheckDomain}
}

func (m *Machine) addressQuestion(text string) wizard.Question {
	own := wizard.Question{Key: address, Title: "Address", Text: []string{text}}
	for _, p := range m.Addresses {
		own.Choices, own.Default = append(own.Choices, wizard.Choice{Value: p.Addr().String(), Means: "in " + p.Masked().String()}), m.Addresses[0].Addr().String()
	}
	return own
}

func (m *Machine) joining(a wizard.Answers) []wizard.Question {
	all := []wizard.Question{
		{Key: token, Title: "Token", Check: m.checkToken,
			Text: []string{"Paste the token for this node. 'bellwether cluster token NODE' on a voter prints a new one."}},
		{Key: fingerprint, Title: "Fingerprint", Text: []string{
			fmt.Sprintf("The cluster answers; the clocks differ by %d ms.", m.offset.Abs().Milliseconds()), "",
			"Enter the fingerprint that was printed with the token. It detects a token that was replaced in transit."},
			Check: func(s string) error {
				if t, _ := joining.ParseToken(a[token]); !strings.EqualFold(strings.ReplaceAll(s, "-", ""), strings.ReplaceAll(joining.Short(t.Fingerprint), "-", "")) {
					return errors.New("the token belongs to a cluster with another fingerprint; copy both again from 'bellwether cluster token' on a voter")
				}
				return nil
			}},
	}
	if a[cluster] == witness {
		all[0].Text = []string{"A witness has no workers and no service address, and may be a small machine in another subnet.", secretsText, "",
			"Paste the token for this machine. 'bellwether cluster token NODE --role witness' on a voter prints one."}
	}
	if t, err := joining.ParseToken(a[token]); err == nil && len(t.Setting.Controllers) == 0 {
		q := m.addressQuestion(clusterAddressText)
		for _, p := range slices.Backward(m.Addresses) {
			if p.Contains(t.Founders[0].Addr()) {
				q.Default = p.Addr().String()
			}
		}
		all = append(all, q)
	}
	return all
}

func (m *Machine) checkToken(text string) error {
	t, err := joining.ParseToken(text)
	if err != nil {
		return fmt.Errorf("%w; 'bellwether cluster token NODE' on a voter prints one", err)
	}
	if own := invited(t, "").own(); len(t.Setting.Controllers) > 0 && !m.has(own.Addr()) {
		return fmt.Errorf("it is for node %s at %s, which is not this machine; use the token for this machine's node, or run 'bellwether node replace %[1]s' first, or before the cluster has started, fix cluster.controllers", t.Node, own.Addr())
	}
	m.offset, err = m.Offset(t)
	return err
}

func (m *Machine) has(a netip.Addr) bool {
	return slices.ContainsFunc(m.Addresses, func(p netip.Prefix) bool { return p.Addr() == a })
}

func (m *Machine) common(a wizard.Answers) []wizard.Question {
	all := []wizard.Question{
		{Key: service, Title: "Service address", Default: nodeOf(a).Own, Check: func(s string) error { return m.checkService(nodeOf(a), s) }, Text: []string{
			"Which address will this node's phones use? Choose a free address in the machine's subnet, a different one for each node. It moves to a partner when this node fails."}},
		administratorQuestion(),
		{Key: certificate, Title: "Certificate", Default: config.BuiltIn, Text: []string{"Which certificate should SIP over TLS (port 5061) use? Choose the same on every node."},
			Choices: []wizard.Choice{
				{Value: config.BuiltIn, Means: "issued by the cluster's CA, renewed automatically"},
				{Value: imported, Means: "your own, from two PEM files"}, {Value: none, Means: "no TLS"},
			}},
	}
	if isWitness(a) {
		return all[1:2] // only the administrator
	}
	if a[nodes] == none {
		all[0].Default = a[address]
	}
	if m.Hook.Installed() {
		all[0].Text = append(all[0].Text, "This machine has an address hook, so the address may also be outside its subnet.")
	}
	return append(append(all, importQuestions(a)...), offloadQuestion())
}

func administratorQuestion() wizard.Question {
	return wizard.Question{Key: administrator, Title: "Administrator", Default: cmp.Or(os.Getenv("SUDO_USER"), "root"),
		Text: []string{"Which local account may manage Bellwether, besides root? It is added to the group bellwether."},
		Check: func(s string) error {
			if _, err := user.Lookup(s); err != nil {
				return fmt.Errorf("there is no account %.40q; create it with adduser, or write root", s)
			}
			return nil
		}}
}

// importQuestions ask for the files of a certificate that is imported.
func importQuestions(a wizard.Answers) []wizard.Question {
	if a[certificate] != imported {
		return nil
	}
	return []wizard.Question{
		{Key: certificateFile, Title: "Certificate file", Text: []string{"Which file has the certificate, followed by its chain?"}},
		{Key: keyFile, Title: "Key file", Text: []string{"Which file has its key?"}, Check: func(s string) error {
			c, err := smallfile.KeyPair(a[certificateFile], s)
			if err == nil && time.Now().After(c.Leaf.NotAfter) {
				err = fmt.Errorf("the certificate expired on %s", c.Leaf.NotAfter.Format(time.DateOnly))
			}
			if err != nil {
				return fmt.Errorf("%w; name a valid certificate and its key", err)
			}
			return nil
		}},
	}
}

func (m *Machine) checkService(n node, s string) error {
	const free = "; use a free address in this machine's subnet"
	a, err := netip.ParseAddr(s)
	i := slices.IndexFunc(m.Addresses, func(p netip.Prefix) bool { return p.Contains(a) })
	switch {
	case err != nil:
		return fmt.Errorf("%.50q is not an IP address"+free, s)
	case m.has(a):
		return nil // the review says that it cannot move
	case i < 0 && !m.Hook.Installed():
		return fmt.Errorf("%s is in no subnet of this machine"+free+", or install %s", a, hostaddr.DefaultHook)
	case i < 0 && (!a.IsGlobalUnicast() || a != a.Unmap().WithZone("")):
		return fmt.Errorf("%s cannot be routed; use a unicast address that the hook can move", a)
	case i >= 0 && (!m.Addresses[i].Contains(a.Prev()) || !m.Addresses[i].Contains(a.Next())):
		return fmt.Errorf("%s is the subnet's network or broadcast address"+free, a)
	case a.String() == n.Service || slices.ContainsFunc(n.Controllers, func(c joining.Member) bool { return addrOf(c).Addr() == a }):
		return fmt.Errorf("%s is an address of another node"+free, a)
	case i >= 0 && a.String() != n.Own && m.Taken(a):
		return fmt.Errorf("another machine answers at %s"+free, a)
	}
	return nil
}

func (m *Machine) review(a wizard.Answers) wizard.Question {
	n := nodeOf(a)
	look := func() (all []checkup.Finding) {
		cfg, err := config.Parse("the answers", Config(a))
		if err != nil {
			return []checkup.Finding{{What: "config", Result: checkup.Failed, Text: err.Error()}}
		}
		return m.Check(cfg)
	}
	q := wizard.Question{
		Key: review, Title: "Review", Default: "apply", Choices: []wizard.Choice{{Value: "apply", Means: "write the configuration and start the node"}},
		Text: []string{fmt.Sprintf("Node %s of %s", n.name, joining.Lists(n.Controllers)),
			fmt.Sprintf("Domain %s, administrator %s, certificate %s", n.Domain, a[administrator], a[certificate]), ""},
		Check: func(string) error { // anew: it may have been mended meanwhile
			for _, f := range look() {
				if f.Result == checkup.Failed {
					return f
				}
			}
			return nil
		},
	}
	if a[cluster] == join && len(n.Controllers) == 1 {
		q.Text[0] = fmt.Sprintf("Node %s at %s joins a running cluster", n.name, n.own())
	}
	q.Text = slices.Insert(q.Text, 2, mobileReview(a)...)
	if isWitness(a) {
		q.Text = witnessReview(a, n)
	}
	if IsWebCall(a) {
		q.Text = webCallReview(a)
	}
	for _, f := range look() {
		q.Text = append(q.Text, fmt.Sprintf("%s (%s): %v", f.What, f.Result, f))
	}
	return q
}
