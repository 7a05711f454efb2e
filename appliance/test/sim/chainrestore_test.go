//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/appliance/test/sim/chain"
)

func (s *chainStage) backUp() (err error) {
	s.saved = maps.Clone(s.passwords)
	s.backup, err = s.admin.Backup(s.t.Context(), filepath.Join(s.tempDir(), "backup.tar"))
	return err
}

// restoreBackup restores one user, or for "" all with --old-credentials: the operator takes removals back.
func (s *chainStage) restoreBackup(user string) error {
	if user == "" && s.ring == nil {
		return s.restoreCluster()
	}
	ctx := s.t.Context()
	key, err := backup.ReadKey(s.backup.Key)
	if err != nil {
		return err
	}
	b, err := backup.Verify(ctx, s.backup.File, key, nil)
	if err != nil {
		return err
	}
	defer b.Close()
	switch {
	case user == "":
		b.OldCredentials = true
		return errors.Join(s.ring[0].client.Restore(ctx, b, nil), s.welcomeBack(chain.Users...))
	case s.ring != nil:
		err = s.ring[0].client.RestoreUser(ctx, b, user, nil)
	default:
		err = b.RestoreUser(ctx, s.admin, user, nil)
	}
	return errors.Join(err, s.welcomeBack(user))
}

// welcomeBack gives the users who have returned their phones, and a new one for a first that is off.
func (s *chainStage) welcomeBack(users ...string) (err error) {
	for _, user := range users {
		if s.passwords[user] != "" || s.saved[user] == "" {
			continue
		}
		s.passwords[user] = s.saved[user]
		theirs := func(p formerPhone) bool { return p.password == s.saved[user] && !p.IsClosed() }
		for _, phone := range s.former[user] {
			if theirs(phone) {
				s.agents[phone.name], s.hosts[phone.name] = phone.Agent, phone.host
				phone.RegisterAnew()
				err = errors.Join(err, s.awaitRegistration(phone.name))
			}
		}
		if s.former[user] = slices.DeleteFunc(s.former[user], theirs); s.agents[user] == nil {
			err = errors.Join(err, s.plugIn(user))
		}
	}
	return err
}

// restoreCluster stops all nodes, restores the first, and has the others rejoin. Then the phones register
// again, and the watcher restarts: calls and subscriptions are lost.
func (s *chainStage) restoreCluster() error {
	s.outage.from = time.Now()
	for _, n := range s.all {
		n.powerOff()
	}
	for _, user := range chain.Users {
		if s.passwords[user] != s.saved[user] {
			s.disown(user)
		}
	}
	for _, phone := range slices.Concat(slices.Collect(maps.Values(s.former))...) {
		if phone.User().HangUp(true); phone.password == s.saved[chain.UserOf(phone.name)] {
			phone.RegisterAnew()
		}
	}
	s.all[0].restoreWith(s.backup, true)
	s.all[0].boot()
	time.Sleep(10 * time.Second)
	for _, n := range s.all[1:] {
		if _, err := backup.Rejoin(n.cfg); err != nil {
			return fmt.Errorf("rejoin %v: %w", n, err)
		}
		n.dropRecords()
		n.boot()
	}
	s.giveBack()
	time.Sleep(chain.LastTimer)
	s.agents[watcher].Close()
	s.hosts[watcher].PowerOff()
	err := errors.Join(s.welcomeBack(chain.Users...), s.plugIn(watcher))
	for _, name := range s.site.Phones() {
		if a := s.agents[name]; a != nil && !a.IsClosed() {
			a.ForgetNAT() // the manual has the operator restart it
			a.RegisterAnew()
			err = errors.Join(err, s.awaitRegistration(name))
		}
	}
	for _, phone := range slices.Concat(slices.Collect(maps.Values(s.former))...) {
		phone.Register() // in vain, but one on TCP connects again
	}
	s.watchAll()
	s.outage.to = time.Now()
	return err
}
