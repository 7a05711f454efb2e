package backend

import (
	"context"
	"errors"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/hub"
	"bellwether/controller/state"
)

// fitSchema changes subscribers in place so that the cluster's schema can store them:
// they lose their short hashes while it cannot be raised, as in a new cluster with a controller
// that has never started. It returns how many did.
func (s *Backend) fitSchema(ctx context.Context, all []api.NewSubscriber) (int, error) {
	hasShort := func(n api.NewSubscriber) bool { return n.ShortHA1 != (api.Credentials{}) }
	if !slices.ContainsFunc(all, hasShort) {
		return 0, nil
	}
	if raised, err := s.raiseSchema(ctx, state.ShortNameVersion); raised || err != nil {
		return 0, err
	}
	dropped := 0
	for i, n := range all {
		if hasShort(n) {
			all[i] = n.WithoutShortHA1()
			dropped++
		}
	}
	return dropped, nil
}

// raiseSchema reports whether the cluster has a schema, or could be given it. The leader raises
// it by itself, but a new cluster's first subscriber may come sooner.
func (s *Backend) raiseSchema(ctx context.Context, to int) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, hub.ProposeTimeout)
	defer cancel()
	err := s.cfg.Controller.RaiseSchema(ctx, to)
	if err != nil && !errors.Is(err, consensus.ErrUpgradePending) {
		return false, api.Errorf(api.NoLeader, "the controllers did not answer within %v; nothing was stored", hub.ProposeTimeout).
			Advise("wait until 'bellwether status' shows a leader, then try again")
	}
	return err == nil, nil
}

// digestAlgorithms lists the algorithms for which a subscriber has a hash, sorted.
func digestAlgorithms(sub state.Subscriber) []string {
	all := []string{}
	if sub.Schemes()&state.DigestMD5 != 0 {
		all = append(all, "MD5")
	}
	if sub.Schemes()&state.DigestSHA256 != 0 {
		all = append(all, "SHA-256")
	}
	return all
}

// userNames lists the digest user names for which a subscriber has a hash.
func userNames(sub state.Subscriber) (names []string) {
	if len(sub.ShortHA1) > 0 {
		names = append(names, api.ShortName(sub.IMPI))
	}
	if len(sub.HA1) > 0 {
		names = append(names, sub.IMPI)
	}
	return names
}
