package state

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Validate checks what can be checked without the state. Apply does so too; a
// proposer that checks first spares the cluster a log entry.
func (c *Command) Validate() error {
	if c.V < 0 || c.V > Version {
		return refuse(Unsupported, "command version %d is not supported, only up to %d", c.V, Version)
	}
	if len(c.RequestID) > maxName || !utf8.ValidString(c.RequestID) {
		return invalid("request id is not text of at most %d bytes", maxName)
	}
	switch {
	case c.op() == "":
		return refuse(Unsupported, "command has no single known operation")
	case c.Init != nil:
		return c.Init.validate()
	case c.PutNode != nil:
		return c.PutNode.validate()
	case c.PutWorker != nil:
		return c.PutWorker.validate()
	case c.RemoveWorker != nil:
		return checkName("worker id", c.RemoveWorker.ID)
	case c.Assign != nil:
		return checkAssignment(c.Assign.Kind, c.Assign.User)
	case c.Unassign != nil:
		return checkAssignment(c.Unassign.Kind, c.Unassign.User)
	case c.PutSubscribers != nil:
		return c.PutSubscribers.validate()
	case c.RemoveSubscriber != nil:
		return checkText("IMPI", c.RemoveSubscriber.IMPI, maxName)
	case c.PutBan != nil:
		return c.PutBan.validate()
	case c.RemoveBan != nil:
		return checkPrefix(c.RemoveBan.Prefix)
	case c.ResyncAKA != nil:
		return c.ResyncAKA.validate()
	case c.SetPartner != nil:
		return c.SetPartner.validate()
	case c.SetSynced != nil:
		return checkName("worker id", c.SetSynced.Standby)
	case c.Takeover != nil:
		return c.Takeover.validate()
	case c.Unserve != nil:
		return nil
	case c.MoveAddress != nil:
		return c.MoveAddress.validate()
	case c.SetMode != nil:
		return c.SetMode.validate()
	case c.RemoveNode != nil:
		return checkName("node name", c.RemoveNode.Name)
	case c.PutAudit != nil:
		return c.PutAudit.validate()
	case c.PutIncident != nil:
		return c.PutIncident.validate()
	case c.PutServices != nil:
		return c.PutServices.validate()
	case c.SMS != nil:
		return c.SMS.validate()
	case c.Rename != nil:
		return c.Rename.validate()
	case c.AckAlarm != nil:
		return c.AckAlarm.validate()
	case c.Renumber != nil:
		return c.Renumber.validate()
	case c.PutMembership != nil:
		return c.PutMembership.Validate()
	case c.DialPlan != nil:
		return c.DialPlan.validate()
	case c.RaiseSchema != nil:
		return c.RaiseSchema.validate()
	case c.PutProfile != nil:
		return c.PutProfile.validate()
	case c.PutExternal != nil:
		return c.PutExternal.validate()
	case c.RemoveExternal != nil:
		return checkText("IMPI", c.RemoveExternal.IMPI, maxName)
	case c.ReplaceExternal != nil:
		return c.ReplaceExternal.validate()
	case c.PutRemoteServer != nil:
		return c.PutRemoteServer.validate()
	default:
		return c.Set.validate()
	}
}

func (i *Init) validate() error {
	if err := checkName("cluster id", i.ClusterID); err != nil {
		return err
	}
	if err := checkText("cluster name", i.Name, maxName); err != nil {
		return err
	}
	if len(i.Secret) != secretSize {
		return invalid("cluster secret has %d bytes, not %d", len(i.Secret), secretSize)
	}
	return nil
}

func (n *Node) validate() error {
	if err := checkName("node name", n.Name); err != nil {
		return err
	}
	if n.ClusterAddr != "" {
		if err := checkText("cluster address", n.ClusterAddr, maxName); err != nil {
			return err
		}
		if _, _, err := net.SplitHostPort(n.ClusterAddr); err != nil {
			return invalid("node %s: cluster address %q is not host:port", n.Name, n.ClusterAddr)
		}
	}
	if !plain(n.Service) && !n.withoutService() {
		return invalid("node %s: service address %q is not a plain unicast IP address", n.Name, n.Service)
	}
	if n.Service6.IsValid() && (!plain(n.Service6) || !n.Service6.Is6() || !n.Service.Is4()) {
		return invalid("node %s: second service address %q is not an IPv6 address beside an IPv4 one", n.Name, n.Service6)
	}
	if n.Domain != "" {
		if err := checkText("SIP domain", n.Domain, maxName); err != nil {
			return err
		}
	}
	if n.Version != "" {
		return checkText("version", n.Version, maxName)
	}
	return nil
}

// plain reports whether messages can show an address as that of one machine.
func plain(a netip.Addr) bool {
	return a.IsValid() && !a.Is4In6() && a.Zone() == "" && !a.IsUnspecified() && !a.IsMulticast()
}

func (w *Worker) validate() error {
	if err := checkName("worker id", w.ID); err != nil {
		return err
	}
	if err := checkName("node name", w.Node); err != nil {
		return err
	}
	if !w.Kind.Valid() {
		return invalid("worker %s: kind %.40q is unknown", w.ID, string(w.Kind))
	}
	if w.Services > allServices || w.Services != 0 && w.Kind != ICSCF {
		return invalid("worker %s: a %s cannot be limited to services %#x", w.ID, w.Kind, uint8(w.Services))
	}
	return nil
}

func (p *PutSubscribers) validate() error {
	if len(p.Subscribers) > MaxSubscribers {
		return refuse(Limit, "%d subscribers in one command, more than %d", len(p.Subscribers), MaxSubscribers)
	}
	for i := range p.Subscribers {
		if err := p.Subscribers[i].Validate(); err != nil {
			return err
		}
	}
	return nil
}

func (s *Set) validate() error {
	if err := checkName("setting", s.Name); err != nil {
		return err
	}
	if values, known := SettingValues(s.Name); known && s.Value != "" {
		if err := values.check(s.Value); err != nil {
			return invalid("setting %s: %v", s.Name, err)
		}
	}
	if len(s.Value) > maxValue || !utf8.ValidString(s.Value) {
		return invalid("setting %s: value is not text of at most %d bytes", s.Name, maxValue)
	}
	return nil
}

func checkAssignment(k Kind, user string) error {
	if !k.Is(Assigned) {
		return invalid("users cannot be assigned to workers of kind %.40q", string(k))
	}
	return checkText("user", user, maxUser)
}

// checkText accepts printable text without spaces at its ends.
func checkText(what, s string, limit int) error {
	if s == "" {
		return invalid("%s is empty", what)
	}
	if len(s) > limit {
		return invalid("%s has %d bytes, more than %d", what, len(s), limit)
	}
	if !utf8.ValidString(s) || strings.TrimSpace(s) != s || !printable(s) {
		return invalid("%s %q is not plain printable text", what, s)
	}
	return nil
}

func printable(s string) bool {
	for _, r := range s {
		if (r < ' ' || r > '~') && !unicode.IsPrint(r) {
			return false
		}
	}
	return true
}

// checkName accepts what can stand in file names, URIs and labels.
func checkName(what, s string) error {
	if s == "" || len(s) > maxName {
		return invalid("%s has %d bytes, not 1 to %d", what, len(s), maxName)
	}
	for i := range len(s) {
		c := s[i]
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' {
			continue
		}
		if i > 0 && (c == '-' || c == '.' || c == '_') {
			continue
		}
		return invalid("%s %q may hold only letters, digits and, after the first, - . _", what, s)
	}
	return nil
}

func checkAOR(uri string) error {
	if err := checkText("identity", uri, maxUser); err != nil {
		return err
	}
	scheme, rest, ok := strings.Cut(uri, ":")
	if scheme == "tel" { // a local number has its context, RFC 3966 §5.1.5
		rest = strings.Replace(rest, ";phone-context=", "", 1)
	}
	user, host := "", rest
	if at := strings.LastIndexByte(rest, '@'); scheme == "sip" && at > 0 { // a user may have ; and ?, RFC 3261 §25.1
		user, host = rest[:at], rest[at:]
	}
	if !ok || rest == "" || (scheme != "sip" && scheme != "tel") || strings.ContainsAny(user, " <>\"") || strings.ContainsAny(host, " <>;?\"") {
		return fmt.Errorf("identity %q is not a canonical sip: or tel: identity", uri)
	}
	return nil
}
