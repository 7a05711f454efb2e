package sipcert

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/smallfile"
	"bellwether/controller/api"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

// Watched is a certificate whose end raises an alarm.
type Watched struct {
	Certificate *x509.Certificate // nil: there is none
	Subject     string            // of the alarm
	Name        string            // as in a sentence
	Replace     string            // what to do
}

// Alarms returns one for each certificate that is Ending, or has expired.
func Alarms(node string, now time.Time, all ...Watched) (out []api.Alarm) {
	for _, w := range all {
		if w.Certificate == nil || !Ending(w.Certificate, now) {
			continue
		}
		verb := "expires"
		if now.After(w.Certificate.NotAfter) {
			verb = "expired"
		}
		a := alarm.TLSEnding.Alarm(w.Subject, node, fmt.Sprintf("%s %s on %s", w.Name, verb, w.Certificate.NotAfter.UTC().Format(time.DateTime)))
		a.WhatToDo = w.Replace
		out = append(out, a)
	}
	return out
}

// OfTrunk returns the certificates that are stored with a trunk.
func OfTrunk(t *state.Trunk) []Watched {
	if t.ClientCert == "" && t.CA == "" {
		return nil
	}
	set := "run 'bellwether trunk set " + t.Name
	return []Watched{
		{leafOf([]byte(t.ClientCert)), t.Name + "/client-cert", "the client certificate of trunk " + t.Name, set + " --client-cert FILE' with the renewed certificate and its key"},
		{lastToEnd([]byte(t.CA)), t.Name + "/ca", "the CA of trunk " + t.Name, set + " --ca FILE' with the provider's new CA"},
	}
}

// OfFiles returns the certificates that a node's configuration names, beside that of a Keeper.
func OfFiles(cfg *config.Config) (all []Watched) {
	add := func(key, file string, pick func([]byte) *x509.Certificate) {
		if file == "" {
			return
		}
		text, _ := smallfile.Read(file) // whoever uses the file reports that
		node := cfg.Node.Name
		all = append(all, Watched{pick(text), node + "/" + key, key + " of node " + node, "replace " + file + " on node " + node + " (no restart needed)"})
	}
	add("tls.trunk_ca", cfg.TLS.TrunkCA, lastToEnd)
	add("diameter.certificate", cfg.Diameter.Certificate, leafOf)
	add("diameter.ca", cfg.Diameter.CA, lastToEnd)
	return all
}

func certificatesIn(text []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return all
}

func leafOf(chain []byte) *x509.Certificate {
	if all := certificatesIn(chain); len(all) > 0 {
		return all[0]
	}
	return nil
}

// lastToEnd stands for a file of authorities, in which an old one stays beside its successor.
func lastToEnd(authorities []byte) (last *x509.Certificate) {
	for _, c := range certificatesIn(authorities) {
		if last == nil || c.NotAfter.After(last.NotAfter) {
			last = c
		}
	}
	return last
}
