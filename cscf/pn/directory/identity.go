package directory

import (
	"errors"
	"fmt"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

func Anonymous(from string) bool {
	u, _ := sipmsg.ParseURI(from)
	return strings.EqualFold(u.User, "anonymous")
}

// noCluster stands for the cluster that package home would ask for addresses and subscribers.
var noCluster = state.New()

// Identity returns the canonical URI of the user of the domain whom a URI means, or "".
// No PN knows the addresses of all the others, so any IP address means the domain.
func (dir *Directory) Identity(uri string) string {
	u, err := sipmsg.ParseURI(uri)
	if err != nil {
		return ""
	}
	if u.Host != dir.cfg.Home.Domain {
		if _, literal := u.HostPort(); literal {
			u.Host = dir.cfg.Home.Domain
		}
	}
	if u.Scheme == "sip" && u.Host == dir.cfg.Home.Domain && canonical(u.User) {
		return "sip:" + u.User + "@" + u.Host
	}
	if digits, local := dir.cfg.Home.LocalNumber(noCluster, u); local {
		u = sipmsg.URI{Scheme: "sip", User: digits, Host: dir.cfg.Home.Domain}
	}
	aor, ok := dir.cfg.Home.Identity(noCluster, u.String())
	if !ok || !strings.HasPrefix(aor, "sip:") || !strings.HasSuffix(aor, "@"+dir.cfg.Home.Domain) {
		return ""
	}
	return aor
}

// canonical reports whether a user part is one of those that need no rewriting: short, and
// only letters and digits.
func canonical(user string) bool {
	other := func(c rune) bool { return (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') }
	return user != "" && len(user) <= 64 && !strings.ContainsFunc(user, other)
}

// NamedUser returns the user whom an operator means.
func (dir *Directory) NamedUser(name string) (string, error) {
	aor, err := dir.AOR(name)
	if err != nil {
		return "", api.Errorf(api.Invalid, "%v", err)
	}
	return aor, nil
}

// InDomain puts the domain in place of an IP address; see identity.
func (dir *Directory) InDomain(uri string) string {
	u, _ := sipmsg.ParseURI(uri)
	if _, literal := u.HostPort(); !literal {
		return uri
	}
	u.Host, u.Port = dir.cfg.Home.Domain, 0
	return u.String()
}

// ErrNoUser means that a name is no user of the ring's domain.
var ErrNoUser = errors.New("is not a user name in the domain")

// AOR reads "1001", "1001@domain" or a SIP URI.
func (dir *Directory) AOR(name string) (string, error) {
	if err := dialplan.CheckSingle(name); err != nil {
		return "", err
	}
	uri := name
	if !strings.HasPrefix(strings.ToLower(uri), "sip:") {
		uri = "sip:" + uri
	}
	if !strings.Contains(uri, "@") {
		uri += "@" + dir.cfg.Home.Domain
	}
	aor := dir.Identity(uri)
	if aor == "" || Anonymous(aor) || strings.Contains(uri[len("sip:"):strings.IndexByte(uri, '@')], ":") {
		return "", fmt.Errorf("%.100q %w %s", name, ErrNoUser, dir.cfg.Home.Domain)
	}
	return aor, nil
}

// NamesNoUser reports whether the identity of a dialog's party is anonymous, or a number of the dial plan.
func (dir *Directory) NamesNoUser(aor string) bool {
	st := dir.State()
	return Anonymous(aor) || (st.RouteCount() > 0 || st.HasExtensions()) && !dialplan.HasUser(st, aor)
}
