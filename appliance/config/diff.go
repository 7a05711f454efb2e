package config

import (
	"fmt"
	"net/netip"
	"net/url"
	"strings"
)

// Change is a key whose value differs between two configurations.
type Change struct {
	Key      string
	Old, New string
	Restart  bool // takes effect only when the node is restarted
}

// Diff says which keys changed from one configuration to the next, in the
// order of the file. A reload applies the log level, the SIP timers, hep, backup and webcall
// but for its listeners; everything else needs a restart.
func Diff(old, new *Config) []Change {
	before, after := values(old), values(new)
	var changes []Change
	for i, b := range before {
		if a := after[i]; a.value != b.value {
			changes = append(changes, Change{Key: b.key, Old: b.value, New: a.value, Restart: !b.live})
		}
	}
	return changes
}

// written is an address as the file has it, "" where it has none.
func written(a netip.Addr) string {
	if !a.IsValid() {
		return ""
	}
	return a.String()
}

// listens is the same of an address with its port.
func listens(a netip.AddrPort) string {
	if !a.IsValid() {
		return ""
	}
	return a.String()
}

type value struct {
	key, value string
	live       bool // a reload applies it
}

func values(c *Config) []value {
	controllers := make([]string, len(c.Cluster.Controllers))
	for i, m := range c.Cluster.Controllers {
		controllers[i] = fmt.Sprintf("%s=%s", m.Name, m.Address)
	}
	workers := make([]string, len(c.Workers))
	for i, w := range c.Workers {
		workers[i] = fmt.Sprintf("%s=%s", w.ID, w.Kind)
		if len(w.Services) > 0 {
			workers[i] += "(" + strings.Join(w.Services, ",") + ")"
		}
	}
	fixed := func(key string, v any) value { return value{key, fmt.Sprint(v), false} }
	live := func(key string, v any) value { return value{key, fmt.Sprint(v), true} }
	all := []value{
		fixed("node.name", c.Node.Name),
		fixed("node.data_dir", c.Node.DataDir),
		fixed("node.run_dir", c.Node.RunDir),
		fixed("node.isolation", c.Node.Isolation),
		fixed("node.sync_calls", c.Node.SyncCalls),
		fixed("cluster.address", c.Cluster.Address),
		fixed("cluster.controllers", strings.Join(controllers, " ")),
		fixed("sip.domain", c.SIP.Domain),
		fixed("sip.aliases", strings.Join(c.SIP.Aliases, " ")),
		fixed("sip.emergency_numbers", strings.Join(c.SIP.EmergencyNumbers, " ")),
		fixed("sip.nat_keepalive", int64(c.SIP.NATKeepAlive.Seconds())),
		fixed("sip.address", written(c.SIP.Address)),
		fixed("sip.address6", written(c.SIP.Address6)),
		fixed("sip.interface", c.SIP.Interface),
		fixed("sip.p_cscf", c.SIP.PCSCF),
		fixed("sip.i_cscf", c.SIP.ICSCF),
		fixed("sip.s_cscf", c.SIP.SCSCF),
		live("sip.t1_ms", c.SIP.T1.Milliseconds()),
		live("sip.min_expires", int64(c.SIP.MinExpires.Seconds())),
		live("sip.max_expires", int64(c.SIP.MaxExpires.Seconds())),
		live("sip.default_expires", int64(c.SIP.DefaultExpires.Seconds())),
		live("sip.session_expires", int64(c.SIP.SessionExpires.Seconds())),
		live("sip.min_se", int64(c.SIP.MinSE.Seconds())),
		fixed("sip.digest_without_qop", c.SIP.DigestWithoutQOP),
		fixed("sip.without_challenge", c.SIP.WithoutChallenge),
		fixed("sip.without_ims_headers", c.SIP.WithoutIMSHeaders),
		fixed("tls.certificate", c.TLS.Certificate),
		fixed("tls.key", c.TLS.Key),
		fixed("tls.acme_directory", c.TLS.ACMEDirectory),
		fixed("tls.acme_name", c.TLS.ACMEName),
		fixed("tls.acme_names", strings.Join(c.TLS.ACMENames, " ")),
		fixed("tls.acme_eab_kid", c.TLS.ACMEEABKeyID),
		fixed("tls.acme_eab_key", masked(string(c.TLS.ACMEEABKey))),
		fixed("tls.acme_listen", c.TLS.ACMEListen),
		fixed("tls.trunks", c.TLS.Trunks),
		fixed("tls.trunk_ca", c.TLS.TrunkCA),
		fixed("workers", strings.Join(workers, " ")),
		fixed("flood.per_source", c.Flood.PerSource),
		fixed("flood.per_phone", c.Flood.PerPhone),
		fixed("flood.failures", c.Flood.Failures),
		fixed("flood.connections", c.Flood.Connections),
		fixed("flood.strangers", c.Flood.Strangers),
		fixed("flood.ban", int64(c.Flood.Ban.Seconds())),
	}
	for _, s := range sections() {
		all = append(all, s.values(c)...)
	}
	return append(all,
		fixed("alarms.webhook", c.Alarms.hook()),
		fixed("alarms.syslog", c.Alarms.Syslog),
		fixed("console.listen", listens(c.Console.Listen)),
		fixed("console.authorized_keys", c.Console.AuthorizedKeys),
		fixed("console.idle", int64(c.Console.Idle.Seconds())),
		fixed("metrics.listen", c.Metrics.Listen),
		live("log.level", c.Log.Level),
		fixed("log.format", c.Log.Format),
	)
}

// hook is a webhook without what may be a secret in it.
func (a Alarms) hook() string {
	u, err := url.Parse(a.Webhook)
	if err != nil || a.Webhook == "" {
		return ""
	}
	return fmt.Sprintf("%s://%s %s", u.Scheme, u.Host, masked(a.Webhook))
}
