package p2p

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/appliance/trust/joining"
	"bellwether/appliance/trust/ringca"
	"bellwether/controller/admin"
	"bellwether/controller/api"
	"bellwether/ha/chord"
)

// TokenValidity is that of a token for which none is given. The longest is joining.Longest.
const TokenValidity = 24 * time.Hour

// The routes of api.RingTrustSource, and of a token with the default validity.
const (
	trustRoute       route[none, api.RingTrust]                = "/v1/pn/trust/show"
	changeTrustRoute route[api.RingTrustChange, api.RingTrust] = "/v1/pn/trust/change"
	tokenRoute       route[none, string]                       = "/v1/pn/trust/token"
)

func trustRoutes(t api.RingTrustSource) []admin.Route {
	return []admin.Route{
		trustRoute.serve(func(ctx context.Context, _ none) (api.RingTrust, error) { return t.Trust(ctx) }),
		changeTrustRoute.serve(t.ChangeTrust),
		tokenRoute.serve(func(ctx context.Context, _ none) (string, error) {
			created, err := t.ChangeTrust(ctx, api.RingTrustChange{Op: api.CreateTokenOp})
			return created.Token, err
		}),
	}
}

// Trust is that of api.RingTrustSource.
func (c Client) Trust(ctx context.Context) (api.RingTrust, error) {
	return trustRoute.call(ctx, c, none{})
}

// ChangeTrust is that of api.RingTrustSource.
func (c Client) ChangeTrust(ctx context.Context, change api.RingTrustChange) (api.RingTrust, error) {
	return changeTrustRoute.call(ctx, c, change)
}

// Token returns what lets a machine join the ring.
func (c Client) Token(ctx context.Context) (string, error) { return tokenRoute.call(ctx, c, none{}) }

func fingerprint(ca ringca.Key) string { return joining.Short(sha256.Sum256(ca[:])) }

// exposedCA is that of pnadmin.Config.
func (t *trust) exposedCA() string {
	if ca, exposed := t.keyring.Load().Exposed(); exposed {
		return fingerprint(ca)
	}
	return ""
}

// survey is the ring, and what its PNs say of themselves.
type survey struct {
	ring      api.Ring
	standings map[string]standing
}

// survey compares statements with every PN that is up.
func (t *trust) survey(ctx context.Context) (s survey, err error) {
	if s.ring, err = t.pn.Load().Directory.Ring(ctx); err != nil {
		return s, err
	}
	s.standings = map[string]standing{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, m := range s.ring.PNs {
		if m.Up {
			wg.Go(func() {
				if standing, err := t.compare(ctx, chord.Peer(m.Address)); err == nil {
					mu.Lock()
					defer mu.Unlock()
					s.standings[m.Address] = standing
				}
			})
		}
	}
	wg.Wait()
	return s, ctx.Err()
}

// hasOtherHolder reports whether a PN is up that has the CA's key, but for one.
func (s survey) hasOtherHolder(log *ringca.Log, but string) bool {
	for address, standing := range s.standings {
		if address != but && standing.Holder && standing.CA == log.CA && log.Holds(standing.Key) {
			return true
		}
	}
	return false
}

func (s survey) describe(k *ringca.Keyring, now time.Time) api.RingTrust {
	log, gone := k.Log(), k.Gone()
	r := api.RingTrust{Self: s.ring.Self, Exposed: log.Exposed(), Tokens: []api.RingJoinToken{}}
	if k.HasCA() {
		r.CA, r.Replacing = fingerprint(log.CA), !log.Finished
	}
	states := map[string]string{}
	for _, l := range k.Logs() {
		for _, m := range l.Members {
			states[string(m.Peer)] = api.MemberAbsent
		}
	}
	listed := map[string]api.PN{}
	for _, m := range s.ring.PNs {
		listed[m.Address] = m
		if states[m.Address] = api.MemberDown; m.Up {
			states[m.Address] = api.MemberUp
		}
	}
	holders := log.Holders()
	for _, address := range slices.Sorted(maps.Keys(states)) {
		peer := chord.Peer(address)
		row := api.RingMember{Address: address, State: states[address], Certificate: api.CertificateMissing, Name: listed[address].Name, Trunks: listed[address].Trunks}
		standing, asked := s.standings[address]
		if slices.Contains(gone, peer) {
			row.Certificate = api.CertificateRevoked
		} else if log.Has(peer) && (!asked || standing.CA == log.CA) {
			row.Certificate, row.Holder = api.CertificateValid, slices.Contains(holders, peer) && (!asked || standing.Holder)
		}
		for _, m := range log.Members {
			if m.Peer == peer {
				row.Token, row.Admitted = m.Token, time.Unix(m.Admitted, 0).UTC()
			}
			if m.Peer == peer && asked && m.Key == standing.Key { // a later one may be of a join that was refused
				break
			}
		}
		if asked {
			row.Former = formerMembers(log, peer, standing.Key)
		}
		r.PNs = append(r.PNs, row)
	}
	for _, t := range log.Tokens {
		row := api.RingJoinToken{ID: t.Key.ID(), State: api.TokenValid, Created: time.Unix(t.Created, 0).UTC(), Expires: time.Unix(t.Expires, 0).UTC(), Admitted: []string{}}
		if log.Revoked(row.ID) {
			row.State = api.TokenRevoked
		} else if now.Unix() >= t.Expires {
			row.State = api.TokenExpired
		}
		for _, m := range log.Members {
			if m.Token == row.ID && !slices.Contains(row.Admitted, string(m.Peer)) {
				row.Admitted = append(row.Admitted, string(m.Peer))
			}
		}
		r.Tokens = append(r.Tokens, row)
	}
	return r
}

func formerMembers(log *ringca.Log, peer chord.Peer, present ringca.Key) (all []api.FormerMember) {
	for _, m := range log.Former(peer, present) {
		all = append(all, api.FormerMember{Holder: log.Holds(m.Key), Token: m.Token, Admitted: time.Unix(m.Admitted, 0).UTC()})
	}
	return all
}

// bootstrap returns the PNs for a token: super nodes that are up and have the CA, this PN first.
// As an ordinary node it is last, since no other may have the CA yet.
func (s survey) bootstrap(log *ringca.Log) string {
	var first, last []string
	for _, m := range s.ring.PNs {
		switch self := m.Address == s.ring.Self; {
		case self && m.Tier == api.SuperNode:
			first = slices.Insert(first, 0, m.Address)
		case self && log.Has(chord.Peer(m.Address)):
			last = []string{m.Address}
		case m.Tier == api.SuperNode && s.standings[m.Address].CA == log.CA:
			first = append(first, m.Address)
		}
	}
	return strings.Join(append(first[:min(len(first), maxBootstrap)], last...), " ")
}

// Trust is that of api.RingTrustSource.
func (t *trust) Trust(ctx context.Context) (api.RingTrust, error) {
	s, err := t.survey(ctx)
	return s.describe(t.keyring.Load(), time.Now()), err
}

// ChangeTrust is that of api.RingTrustSource. It decides on what all PNs that are up know, and
// returns when they have heard of the change.
func (t *trust) ChangeTrust(ctx context.Context, c api.RingTrustChange) (api.RingTrust, error) {
	if c.TTL != 0 && (c.TTL < time.Second || c.TTL > joining.Longest) {
		return api.RingTrust{}, fmt.Errorf("a token cannot be valid for %v; choose from 1s to %v", c.TTL, joining.Longest)
	}
	s, err := t.survey(ctx)
	if err == nil {
		err = t.carryOut(ctx, s, c)
	}
	var token string
	if err == nil && (c.Op == api.CreateTokenOp || c.Op == api.ReplaceCAOp) {
		token, err = t.invite(s, c.TTL)
	}
	if err != nil {
		return api.RingTrust{}, err
	}
	r, err := t.Trust(ctx)
	t.forgetGone()
	r.Token = token
	return r, err
}

func (t *trust) invite(s survey, good time.Duration) (text string, err error) {
	if k := t.keyring.Load(); !k.HasCA() && k.Derived() {
		if good != 0 {
			return "", errors.New("a token of this ring cannot expire, since the ring has no CA of its own yet; see bellwether pn ca replace")
		}
		return t.settings.Ring.Token(s.bootstrap(k.Log())), nil
	}
	err = t.change(func(k *ringca.Keyring) (*ringca.Keyring, error) {
		next, token, err := k.Invite(time.Now(), cmp.Or(good, TokenValidity))
		text = t.settings.Ring.tokenOf(token, s.bootstrap(k.Log()))
		return next, err
	})
	return text, err
}

func (t *trust) carryOut(ctx context.Context, s survey, c api.RingTrustChange) error {
	switch c.Op {
	case api.CreateTokenOp:
		return nil
	case api.InstallCAOp:
		return t.install(ctx, c.Token)
	case api.ReplaceCAOp:
		if t.node.worker != nil {
			return t.replaceInCluster(ctx)
		} else if t.settings.Ring.Cluster && !c.Force {
			return errors.New("the ring is beside a cluster, so replace its CA at a pn worker; give --force only if the cluster is permanently lost")
		}
		return t.change(func(k *ringca.Keyring) (*ringca.Keyring, error) { return k.Hold(nil, 0, time.Now()) })
	}
	return t.change(func(k *ringca.Keyring) (*ringca.Keyring, error) { return s.decide(k, c) })
}

// decide makes a change for which this PN must be a holder.
func (s survey) decide(k *ringca.Keyring, c api.RingTrustChange) (*ringca.Keyring, error) {
	if err := k.NeedHolder(); err != nil {
		return k, err
	}
	peer, members := chord.Peer(c.PN), s.describe(k, time.Time{}).PNs
	switch c.Op {
	case api.RevokeTokenOp:
		if ring, _, _ := ParseToken(c.Token); ring.admission != nil {
			c.Token = ring.admission.ID()
		}
		return k.Revoke(c.Token)
	case api.RemovePNOp:
		if !slices.ContainsFunc(members, func(m api.RingMember) bool { return m.Address == c.PN }) {
			return k, fmt.Errorf("%.100q is not a PN of the ring; see bellwether pn ca show", c.PN)
		}
		return k.Remove(peer)
	case api.AddHolderOp, api.RemoveFormerOp:
		standing, up := s.standings[c.PN]
		if !up {
			return k, fmt.Errorf("%.100q is not a PN that is up; see bellwether pn ca show", c.PN)
		} else if c.Op == api.RemoveFormerOp {
			return k.RemoveFormer(peer, standing.Key)
		}
		return k.AddHolder(peer, standing.Key)
	case api.RemoveHolderOp:
		if slices.ContainsFunc(s.ring.PNs, func(m api.PN) bool { return m.Address == c.PN && m.Cluster }) {
			return k, errors.New("a pn worker always holds the CA's key, which it gets from its cluster")
		} else if !s.hasOtherHolder(k.Log(), c.PN) {
			return k, errors.New("no other holder of the CA's key is up; name one first, with bellwether pn ca add-holder")
		}
		return k.RemoveHolder(peer)
	case api.FinishCAOp:
		var lacking []string
		for _, m := range members {
			if m.Certificate == api.CertificateMissing {
				lacking = append(lacking, m.Address)
			}
		}
		if lacking != nil && !c.Force {
			return k, fmt.Errorf("the new CA is missing at %s; run bellwether pn ca install there, or give --force to lock out whatever lacks it", strings.Join(lacking, ", "))
		}
		return k.Finish()
	}
	return k, fmt.Errorf("the PN does not support the operation %.64q", c.Op)
}

// Leaving is that of pn.Trust. A holder takes itself off.
func (t *trust) Leaving(ctx context.Context, force bool) error {
	if !t.keyring.Load().Holder() {
		return nil
	}
	s, err := t.survey(ctx)
	if err != nil {
		return err
	}
	if !force && !s.hasOtherHolder(t.keyring.Load().Log(), s.ring.Self) {
		return errors.New("no other holder of the CA's key is up, so no PN could join or be removed; name one with bellwether pn ca add-holder, or give --force to leave anyway")
	}
	err = t.change(func(k *ringca.Keyring) (*ringca.Keyring, error) { return k.RemoveHolder(t.settings.Peer()) })
	if err == nil {
		_, err = t.survey(ctx)
	}
	if force {
		return nil
	}
	return err
}
