package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"bellwether/appliance/ops/p2p"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
	"bellwether/ha/chord/overlay"
	"bellwether/media/stream"
	"bellwether/tui/wizard"
)

// The service of a PN, and its directory.
const (
	PNUnit = "bellwether-pn.service"
	PNDir  = p2p.DefaultDir
)

const (
	newRing, joinRing   = "new-ring", "join-ring" // answers to the first question
	publicAddress, tier = "public_address", "tier"

	sipPort, ringPort = 5060, 7500

	pnCertificate, pnKey = PNDir + "/sip.pem", PNDir + "/sip.key"
	pnStartTimeout       = time.Minute
)

// IsRing reports whether answers make the machine a PN, and not a node of a cluster.
func IsRing(a wizard.Answers) bool { return a[cluster] == newRing || a[cluster] == joinRing }

// HasPN reports whether the package's PN has settings, also damaged ones.
func HasPN() bool {
	_, err := p2p.Load(PNDir)
	return !errors.Is(err, p2p.ErrNoPN)
}

func (m *Machine) ringQuestions(a wizard.Answers) []wizard.Question {
	first := domainQuestion()
	if a[cluster] == joinRing {
		first = wizard.Question{Key: token, Title: "Token", Text: []string{"Paste what 'sudo bellwether pn token' prints at the ring's first PN, or another holder of its CA's key."}, Check: func(s string) error {
			if _, _, err := p2p.ParseToken(s); err != nil {
				return fmt.Errorf("%w; copy all that 'bellwether pn token' prints at a PN of the ring", err)
			}
			return nil
		}}
	}
	all := []wizard.Question{
		first,
		m.addressQuestion("At which address do phones and other PNs reach this machine? It must never change."),
		publicAddressQuestion(),
		{Key: certificate, Title: "Certificate", Default: none, Text: []string{"Which certificate should SIP over TLS (port 5061) use?"},
			Choices: []wizard.Choice{{Value: none, Means: "no TLS"}, {Value: imported, Means: "your own, from two PEM files"}}},
	}
	all = append(all, importQuestions(a)...)
	if a[cluster] == joinRing {
		all = append(all, wizard.Question{Key: tier, Title: "Tier", Default: api.SuperNode, Text: []string{"Both kinds of PN serve phones. A ring needs three super nodes to survive two failures."},
			Choices: []wizard.Choice{{Value: api.SuperNode, Means: "stores a share of the users"}, {Value: api.OrdinaryNode, Means: "stores no users until it is promoted"}}})
	}
	s, _ := pnSettings(a) // complete by the time that the review is shown
	return append(all, wizard.Question{
		Key: review, Title: "Review", Default: "apply", Choices: []wizard.Choice{{Value: "apply", Means: "start the PN, now and at each boot"}},
		Text: []string{
			fmt.Sprintf("PN of the ring %s, tier %s, certificate %s", s.Ring.Domain, cmp.Or(a[tier], api.SuperNode), a[certificate]),
			fmt.Sprintf("Phones must reach %s by UDP and TCP.", s.SIP()),
			fmt.Sprintf("All other PNs must reach %s by TCP.", s.Peer()),
			fmt.Sprintf("Audio needs UDP ports %d-%d and %d-%d.", stream.RingMediaPorts.Low, stream.RingMediaPorts.High, stream.RingRelayPorts.Low, stream.RingRelayPorts.High),
		},
	})
}

func publicAddressQuestion() wizard.Question {
	return wizard.Question{Key: publicAddress, Title: "Public address", Default: none, Text: []string{"Behind a 1:1 NAT, as in a cloud, enter the public address. Otherwise enter none."}, Check: func(s string) error {
		if ip, err := netip.ParseAddr(s); !strings.EqualFold(s, none) && (err != nil || !ip.IsGlobalUnicast() || ip.Zone() != "") {
			return fmt.Errorf("%.50q is not a public address; write one IP address, or none", s)
		}
		return nil
	}}
}

// pnSettings returns the settings for checked answers. A new ring gets a new secret, and a CA.
func pnSettings(a wizard.Answers) (s p2p.Settings, err error) {
	own, _ := netip.ParseAddr(a[address])
	public, _ := netip.ParseAddr(a[publicAddress]) // none gives the zero value
	s = p2p.Settings{
		Address: own, Public: public.Unmap(), SIPPort: sipPort, RingPort: ringPort,
		Ordinary: a[tier] == api.OrdinaryNode, PromoteAbove: p2p.DefaultPromoteAbove,
	}
	if a[certificate] == imported {
		s.Certificate, s.Key = pnCertificate, pnKey
	}
	if a[cluster] == joinRing {
		s.Ring, s.Bootstrap, err = p2p.ParseToken(a[token])
	} else {
		s.Ring, err = p2p.NewRing(a[domain], nil)
		s.CA = true
	}
	return s, err
}

// ApplyRing founds or joins a ring, and returns when the PN's service answers. A PN that
// could not join leaves nothing behind; one that has joined keeps its settings.
func (j Job) ApplyRing(ctx context.Context) (s p2p.Settings, err error) {
	if s, err = pnSettings(j.Answers); err != nil {
		return s, err
	}
	held, err := identity.Hold(filepath.Dir(j.File))
	if err != nil {
		return s, fmt.Errorf("lock %s: %w; wait for the other setup", filepath.Dir(j.File), err)
	}
	defer func() { _ = held.Close() }()
	if err := Possible(j.File); err != nil { // as it was before the questions
		return s, err
	}
	if err := j.createPN(ctx, s); err != nil {
		return s, err
	}
	j.Say("This machine is in the ring; starting its service ...")
	if err := cmp.Or(identity.GiveBack(PNDir), run("systemctl", "enable", "--now", PNUnit)); err != nil {
		return s, fmt.Errorf("%w; fix that, then run 'systemctl enable --now bellwether-pn'", err)
	}
	ctx, cancel := context.WithTimeout(ctx, pnStartTimeout)
	defer cancel()
	for {
		if _, err := (p2p.Client{Dir: PNDir}).Domain(ctx); err == nil {
			return s, nil
		}
		select {
		case <-ctx.Done():
			return s, errors.New("the PN's service has started, but does not answer; 'journalctl -u bellwether-pn' says why")
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// createPN runs the PN in this process until it is in the ring, which stores its settings.
func (j Job) createPN(ctx context.Context, s p2p.Settings) (err error) {
	if s.Certificate != "" {
		defer func() {
			if err != nil {
				err = errors.Join(err, os.RemoveAll(s.Certificate), os.RemoveAll(s.Key))
			}
		}()
		if err := cmp.Or(install(j.Answers[certificateFile], s.Certificate), install(j.Answers[keyFile], s.Key)); err != nil {
			return fmt.Errorf("import the certificate: %w", err)
		}
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	switch err := (p2p.Node{Dir: PNDir, Log: slog.New(slog.DiscardHandler), Ready: func(p2p.Settings) { stop() }}).Create(ctx, s); {
	case errors.Is(err, p2p.ErrTokenRefused):
		return fmt.Errorf("%w; 'sudo bellwether pn token' creates another at a PN that holds the CA's key", err)
	case errors.Is(err, overlay.ErrNoWayBack):
		return fmt.Errorf("%w; open or forward that port to this machine, or choose the tier ordinary, which needs only outgoing connections", err)
	case errors.Is(err, overlay.ErrAddressInUse):
		return fmt.Errorf("%w; give this machine another address", err)
	case errors.Is(err, overlay.ErrNoRing):
		return fmt.Errorf("%w; check that a PN runs there and that its ring port is open, or get a new token", err)
	case err != nil:
		return fmt.Errorf("%w; fix that, then run this again", err)
	}
	return nil
}
