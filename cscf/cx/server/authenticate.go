package server

import (
	"context"
	"errors"
	"strings"

	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/aka"
)

const (
	maxServerName = 255
	randSize      = 16
)

// authenticate answers an MAR (TS 29.228 §6.3.1). For the scheme Unknown, a password
// comes before a SIM.
func (s *Server) authenticate(ctx context.Context, r request) (diameter.Result, diameter.AVPs) {
	item, name := r.Group(diameter.SIPAuthDataItem), r.Text(diameter.ServerName)
	if name == "" || len(name) > maxServerName {
		return invalid(diameter.ServerName.Text(name))
	}
	accepts := func(scheme string) bool {
		asked := item.Text(diameter.SIPAuthenticationScheme)
		return strings.EqualFold(asked, scheme) || strings.EqualFold(asked, cx.SchemeUnknown)
	}
	a, err := s.secrets(r)
	d := cx.AuthData{IMPI: r.impi}
	switch ha1 := a.Secret(r.Text(diameter.UserName), "MD5"); {
	case err != nil:
	case ha1 != "" && accepts(cx.SchemeDigest):
		d.Realm, d.HA1 = a.Realm, ha1
	case a.Vector != nil && accepts(cx.SchemeAKA):
		if err = s.resynchronise(ctx, r, item.Bytes(diameter.SIPAuthorization)); err == nil {
			d.Vectors, err = s.vectors(r)
		}
	default:
		err = cx.ErrSchemeNotSupported
	}
	if err != nil {
		return cx.Result(err), nil
	}
	s.setAuthenticator(r.impi, name)
	return diameter.Success, append(d.AVPs(), diameter.PublicIdentity.Bytes(r.Bytes(diameter.PublicIdentity)))
}

// secrets returns the user's hashes and a new vector. The embedded HSS replies at once.
func (s *Server) secrets(r request) (a hss.MultimediaAuthAnswer, err error) {
	s.cfg.HSS.MultimediaAuth(hss.MultimediaAuth{IMPI: r.impi, IMPU: r.impu}, func(got hss.MultimediaAuthAnswer, e error) { a, err = got, e })
	return a, err
}

func (s *Server) vectors(r request) (all []aka.Vector, err error) {
	for range min(max(r.Uint32(diameter.SIPNumberAuthItems), 1), cx.MaxVectors) {
		a, err := s.secrets(r)
		if err != nil || a.Vector == nil {
			return nil, errors.Join(errors.New("make a vector"), err)
		}
		all = append(all, *a.Vector)
	}
	return all, nil
}

// resynchronise takes RAND and AUTS; some S-CSCFs send AUTN between the two. An AUTS
// that is not the SIM's changes nothing (TS 33.102 §6.3.5).
func (s *Server) resynchronise(ctx context.Context, r request, b []byte) error {
	if len(b) < randSize+aka.AUTSSize {
		return nil
	}
	cmd, ok := s.cfg.HSS.Resync(r.impi, [randSize]byte(b), [aka.AUTSSize]byte(b[len(b)-aka.AUTSSize:]))
	if !ok {
		return nil
	}
	return s.cfg.Commit(ctx, cmd)
}
