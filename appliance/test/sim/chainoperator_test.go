//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/test/sim/chain"
	"bellwether/appliance/test/sim/deskphone"
	"bellwether/controller/api"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/provisioning"
)

func impiOf(user string) string { return user + "@" + domain }

// operate carries out an action of the operator.
func (s *chainStage) operate(a chain.Action) error {
	switch name := chain.Names[a.Value]; a.Verb {
	case "rename":
		return s.rename(a.Target, name)
	case "remove":
		return s.removeUser(a.Target)
	case "add":
		return s.addUser(a.Target, name)
	case "replace":
		return errors.Join(s.removeUser(a.Target), s.addUser(a.Target, name))
	case "import":
		return s.importUsers(a.Target, name)
	case "backup":
		return s.backUp()
	case "restore", "restore-all":
		return s.restoreBackup(a.Target)
	}
	return s.Edit(a)
}

func (s *chainStage) rename(user, name string) error {
	u := api.SubscriberUpdate{IMPI: impiOf(user), Name: name}
	_, err := provisioning.SetUser(s.t.Context(), s.admin, u)
	return err
}

// removeUser leaves the user's phones on.
func (s *chainStage) removeUser(user string) error {
	if err := s.admin.RemoveSubscriber(s.t.Context(), impiOf(user)); err != nil {
		return err
	}
	s.disown(user)
	return nil
}

// formerPhone is one of a removed user.
type formerPhone struct {
	*deskphone.Agent
	host           *virtual.Host
	name, password string
}

func (s *chainStage) disown(user string) {
	for _, name := range s.site.Phones() {
		if a := s.agents[name]; a != nil && chain.UserOf(name) == user {
			a.Disown(chainPace.Slack)
			s.former[user] = append(s.former[user], formerPhone{a, s.hosts[name], name, s.passwords[user]})
			delete(s.agents, name)
		}
	}
	delete(s.passwords, user)
}

// newHolder returns a subscriber with a password that the number has not had.
func (s *chainStage) newHolder(user, name string) api.NewSubscriber {
	s.passwords[user] = fmt.Sprint(chainPassword, len(s.parties))
	n := crowd.Config{Domain: domain, Password: s.passwords[user], Users: []string{user}}.Subscribers()[0]
	n.Name = name
	return n
}

func (s *chainStage) addUser(user, name string) error {
	if _, _, err := provisioning.AddUser(s.t.Context(), s.admin, api.SubscriberUpdate{NewSubscriber: s.newHolder(user, name)}, provisioning.Algorithms{}); err != nil {
		return err
	}
	return s.plugIn(user)
}

// importUsers merges a file that has all users, with a name for one, who may be new.
func (s *chainStage) importUsers(user, name string) error {
	row, isNew := api.NewSubscriber{IMPI: impiOf(user), Name: name}, s.passwords[user] == ""
	if isNew {
		row = s.newHolder(user, name)
	}
	rows := []api.SubscriberUpdate{{NewSubscriber: row}}
	for _, other := range slices.Sorted(maps.Keys(s.passwords)) {
		if other != user {
			rows = append(rows, api.SubscriberUpdate{NewSubscriber: crowd.Config{Domain: domain, Password: s.passwords[other], Users: []string{other}}.Subscribers()[0]})
		}
	}
	if _, err := s.admin.MergeSubscribers(s.t.Context(), rows, false, func(api.MergeProgress) {}); err != nil || !isNew {
		return err
	}
	return s.plugIn(user)
}

// plugIn gives a user a new phone, which has to register before the check of the action.
func (s *chainStage) plugIn(user string) error {
	s.openParty(user, len(s.parties))
	return s.awaitRegistration(user)
}

func (s *chainStage) awaitRegistration(phone string) error {
	for until := time.Now().Add(2 * chainPace.Slack); !s.agents[phone].Registered(); time.Sleep(10 * ms) {
		if time.Now().After(until) {
			return fmt.Errorf("the phone %s does not register", phone)
		}
	}
	return nil
}

// beginFormer has each phone of a number's removed holders act.
func (s *chainStage) beginFormer(user string, a chain.Action) {
	for _, phone := range s.former[user] {
		if a.Verb == "register" {
			phone.Register()
		} else {
			phone.User().Do(a)
		}
	}
}

// formerView is that of the first such phone that is not idle.
func formerView(phones []formerPhone) (v chain.View) {
	for _, phone := range phones {
		if v = phone.User().View(1); len(v.Ringing)+v.Held > 0 || v.State != chain.Idle {
			break
		}
	}
	return v
}

// Belongings adds the team's mailbox, if the user's phone may watch it.
func (s *chainStage) Belongings(user string) ([]string, error) {
	all, err := s.Operator.Belongings(user)
	if s.site[chain.Group].Has("team") && s.agents[user].MayWatchMailbox(chain.Group) {
		all = append(all, chain.TeamMailbox)
	}
	return all, err
}
