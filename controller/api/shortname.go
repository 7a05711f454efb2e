package api

import (
	"strings"
)

// ShortNameSchema is the first schema of the cluster state that stores
// NewSubscriber.ShortHA1.
const ShortNameSchema = 3

// ShortName returns the IMPI without "@domain": the digest user name of a phone
// that was given only user, password and server.
func ShortName(impi string) string {
	user, _, _ := strings.Cut(impi, "@")
	return user
}

// QualifiedIMPI returns the IMPI for a name that an operator writes: with its domain
// in lower case, or with the home domain if it has none and domain is not empty.
func QualifiedIMPI(name, domain string) string {
	user, own, ok := strings.Cut(name, "@")
	switch {
	case ok:
		return user + "@" + strings.ToLower(own)
	case name == "" || domain == "":
		return name
	}
	return name + "@" + domain
}

// HasPassword reports whether s has an HA1 for either digest user name.
func (s NewSubscriber) HasPassword() bool {
	return s.HA1 != (Credentials{}) || s.ShortHA1 != (Credentials{})
}

// WithoutShortHA1 returns s as a schema before ShortNameSchema can store it. An
// algorithm that has only a short hash keeps that hash, in HA1.
func (s NewSubscriber) WithoutShortHA1() NewSubscriber {
	if s.HA1.MD5 == "" {
		s.HA1.MD5 = s.ShortHA1.MD5
	}
	if s.HA1.SHA256 == "" {
		s.HA1.SHA256 = s.ShortHA1.SHA256
	}
	s.ShortHA1 = Credentials{}
	return s
}
