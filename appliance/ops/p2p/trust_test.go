package p2p

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func (n *node) change(t *testing.T, c api.RingTrustChange) api.RingTrust {
	t.Helper()
	r, err := n.ChangeTrust(t.Context(), c)
	must(t, err)
	return r
}

func (n *node) refusesChange(t *testing.T, c api.RingTrustChange, want string) {
	t.Helper()
	if _, err := n.ChangeTrust(t.Context(), c); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s gives %v, want %q", c.Op, err, want)
	}
}

func (n *node) newToken(t *testing.T) string {
	t.Helper()
	return n.change(t, api.RingTrustChange{Op: api.CreateTokenOp}).Token
}

func (n *node) to(op string) api.RingTrustChange {
	return api.RingTrustChange{Op: op, PN: string(n.Peer())}
}

func installing(token string) api.RingTrustChange {
	return api.RingTrustChange{Op: api.InstallCAOp, Token: token}
}

func settingsOf(t *testing.T, token string) *Settings {
	ring, bootstrap, err := ParseToken(token)
	must(t, err)
	return new(newSettings(ring, bootstrap))
}

// cannotJoin checks that a new machine is refused, and left as it was.
func cannotJoin(t *testing.T, s *Settings, want string) {
	t.Helper()
	n := Node{Dir: newDir(t), Machine: machineOf(t), Log: slog.New(slog.DiscardHandler), Ready: func(Settings) { panic("it has joined") }}
	err := n.Create(t.Context(), *s)
	if left, _ := os.ReadDir(n.Dir); err == nil || !strings.Contains(err.Error(), want) || len(left) > 0 {
		t.Errorf("a join gives %v, want %q, and leaves %v", err, want, left)
	}
}

// lists waits until a PN lists just some PNs, all of them up.
func (n *node) lists(t *testing.T, all ...*node) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		r, err := n.Client.Ring(t.Context())
		if len(r.PNs) != len(all) || slices.ContainsFunc(r.PNs, func(m api.PN) bool {
			return !m.Up || !slices.ContainsFunc(all, func(n *node) bool { return string(n.Peer()) == m.Address })
		}) {
			return errors.Join(err, fmt.Errorf("%s lists %+v", n.Peer(), r.PNs))
		}
		return nil
	})
}

// reachesNobody waits until a PN has no other that is up.
func (n *node) reachesNobody(t *testing.T) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		r, err := n.Client.Ring(t.Context())
		if slices.ContainsFunc(r.PNs, func(m api.PN) bool { return m.Up && m.Address != r.Self }) {
			return fmt.Errorf("%s reaches %+v", n.Peer(), r.PNs)
		}
		return err
	})
}

// talk sets up a call, and returns its 200.
func talk(caller, callee *phone) *sipmsg.Message {
	caller.t.Helper()
	caller.call("INVITE", uriOf(callee))
	callee.respond(callee.expect("INVITE"), 200)
	ok := caller.expect(200)
	caller.send(inDialog(caller, "ACK", "sip:"+callee.contact, ok, true))
	callee.expect("ACK")
	return ok
}

func hangUp(caller, callee *phone, ok *sipmsg.Message) {
	caller.t.Helper()
	caller.send(inDialog(caller, "BYE", "sip:"+callee.contact, ok, true))
	callee.respond(callee.expect("BYE"), 200)
	caller.expect(200)
}

func TestTokensAndHolders(t *testing.T) {
	simulate(t, func(t *testing.T) {
		founder := newRing(t, 1)[0]
		token := founder.newToken(t)
		second := start(t, newDir(t), settingsOf(t, token))
		bySecond := settingsOf(t, token)
		bySecond.Bootstrap, bySecond.Ordinary = string(second.Peer()), true
		third := start(t, newDir(t), bySecond)
		if b, err := os.ReadFile(filepath.Join(third.Dir, TrustFile)); err != nil || bytes.Count(b, []byte(`"key"`)) != 1 {
			t.Errorf("a PN that is no holder has another key than its own: %v", err)
		}
		second.refusesChange(t, api.RingTrustChange{Op: api.CreateTokenOp}, "run this at "+string(founder.Peer()))
		second.refusesChange(t, third.to(api.RemovePNOp), "run this at "+string(founder.Peer()))
		cannotJoin(t, settingsOf(t, second.Settings.Ring.Token(string(second.Peer()))), "does not belong to this ring")

		founder.change(t, api.RingTrustChange{Op: api.RevokeTokenOp, Token: token})
		cannotJoin(t, bySecond, "the token is revoked")
		if r, err := third.Trust(t.Context()); err != nil || len(r.Tokens) != 1 || r.Tokens[0].State != api.TokenRevoked || len(r.Tokens[0].Admitted) != 2 {
			t.Errorf("the tokens are %+v, %v", r.Tokens, err)
		}

		founder.refusesChange(t, founder.to(api.RemoveHolderOp), "no other holder")
		if err := second.LeaveRing(t.Context(), string(founder.Peer()), false); err == nil || !strings.Contains(err.Error(), "no other holder") {
			t.Errorf("the last holder leaves: %v", err)
		}
		founder.change(t, second.to(api.AddHolderOp))
		must(t, second.LeaveRing(t.Context(), string(founder.Peer()), false))
		founder.stop()
		if _, err := os.Stat(filepath.Join(founder.Dir, TrustFile)); err == nil {
			t.Error("a PN that has left keeps its keys")
		}
		second.lists(t, second, third, start(t, newDir(t), settingsOf(t, second.newToken(t))))
	})
}

func TestARemovedPNIsLockedOutAndCallsGoOn(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 3, "1001", "1002", "1003")
		office, branch, stolen := ring[0], ring[1], ring[2]
		token := office.newToken(t)
		alice, bob, carol := newPhone(t, "1001", office, true), newPhone(t, "1002", branch, true), newPhone(t, "1003", stolen, true)
		bob.register(200)
		carol.register(200)
		withBob, withCarol := talk(alice, bob), talk(alice, carol)

		office.change(t, stolen.to(api.RemovePNOp))
		office.lists(t, office, branch)
		branch.lists(t, office, branch)
		stolen.reachesNobody(t)
		cannotJoin(t, settingsOf(t, token), "the token is revoked")

		// The ring's secret seals a flow token, but signs none.
		unsigned := inDialog(alice, "INFO", "sip:"+bob.contact, withBob, true)
		unsigned.Set(sipmsg.Route, regexp.MustCompile(";sig=[^;]*").ReplaceAllString(header(unsigned, "Route"), ""))
		for _, m := range []*sipmsg.Message{unsigned, inDialog(alice, "INFO", "sip:"+carol.contact, withCarol, true)} {
			alice.send(m)
			alice.expect(407)
		}
		hangUp(alice, bob, withBob)
		alice.reaches(bob, uriOf(bob))

		stolen.change(t, installing(office.newToken(t))) // it was a mistake
		office.lists(t, ring...)
	})
}

func TestAPNThatWasCutOffRefusesFromTheHeal(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 3)
		office, branch, stolen := ring[0], ring[1], ring[2]
		office.change(t, branch.to(api.AddHolderOp))
		token := office.newToken(t)
		branch.stop()
		stolen.stop()
		office.change(t, stolen.to(api.RemovePNOp))
		office.stop()

		branch, stolen = start(t, branch.Dir, nil), start(t, stolen.Dir, nil)
		s := settingsOf(t, token)
		s.Bootstrap, s.Ordinary = string(branch.Peer()), true
		again := start(t, newDir(t), s)

		office = start(t, office.Dir, nil)
		branch.lists(t, office, branch)
		office.lists(t, office, branch)
		office.stop()
		branch.stop()
		branch = start(t, branch.Dir, nil)
		for _, n := range []*node{stolen, again} {
			if _, err := n.VirtualNodes(t.Context(), string(branch.Peer())); err == nil {
				t.Errorf("%s reaches a PN that has been restarted", n.Peer())
			}
		}
		branch.reachesNobody(t)
	})
}

func TestARingOfVersion010GetsACA(t *testing.T) {
	simulate(t, func(t *testing.T) {
		secret, err := NewRing(domain, nil)
		must(t, err)
		office := start(t, newDir(t), new(newSettings(secret, "")))
		old := office.newToken(t)
		branch, ship := start(t, newDir(t), settingsOf(t, old)), start(t, newDir(t), settingsOf(t, old))
		for _, user := range []string{"1001", "1002"} {
			_, err := office.SetPassword(t.Context(), user, password)
			must(t, err)
		}
		alice, bob := newPhone(t, "1001", office, true), newPhone(t, "1002", branch, true)
		bob.register(200)
		ok := talk(alice, bob)
		office.refusesChange(t, ship.to(api.RemovePNOp), "pn ca replace")

		token := office.change(t, api.RingTrustChange{Op: api.ReplaceCAOp}).Token
		ship.change(t, api.RingTrustChange{Op: api.ReplaceCAOp}) // which moves no other PN
		ship.change(t, api.RingTrustChange{Op: api.FinishCAOp, Force: true})
		branch.refusesChange(t, installing(old), "names no CA")
		branch.refusesChange(t, installing(newRing(t, 1)[0].newToken(t)), "another ring")
		cannotJoin(t, settingsOf(t, token), "being replaced")
		branch.change(t, installing(token))
		office.refusesChange(t, api.RingTrustChange{Op: api.FinishCAOp}, "missing at "+string(ship.Peer())+";")
		office.change(t, api.RingTrustChange{Op: api.FinishCAOp, Force: true})
		hangUp(alice, bob, ok)
		alice.reaches(bob, uriOf(bob))
		cannotJoin(t, settingsOf(t, old), "does not belong to this ring")
		ship.reachesNobody(t)

		branch.stop()
		must(t, os.Remove(filepath.Join(branch.Dir, TrustFile)))
		branch = start(t, branch.Dir, nil)
		cannotJoin(t, settingsOf(t, secret.Token(string(branch.Peer()))), "does not belong to this ring")
		branch.change(t, installing(token))
		ship.change(t, installing(token))
		office.lists(t, office, branch, ship)
	})
}

func TestTheWorkersOfAClusterHoldTheCA(t *testing.T) {
	simulate(t, func(t *testing.T) {
		c := newCluster(t)
		branch, stolen := c.join(), c.join()
		c.change(t, stolen.to(api.AddHolderOp))
		if r := c.change(t, stolen.to(api.RemovePNOp)); !r.Exposed {
			t.Error("it is not noticed that a holder is removed")
		}
		branch.refusesChange(t, api.RingTrustChange{Op: api.ReplaceCAOp}, "at a pn worker")
		branch.change(t, installing(c.change(t, api.RingTrustChange{Op: api.ReplaceCAOp}).Token))
		ca := c.change(t, api.RingTrustChange{Op: api.FinishCAOp}).CA
		eventually.NoError(t, soak.HangTimeout, func() error {
			if !caOf(c.State()).finished {
				return errors.New("the cluster does not know that the old CA has ended")
			}
			return nil
		})
		c.stop()
		c.run(branch)                                                                       // on an empty disk
		c.apply(c.State(), state.Command{Set: &state.Set{Name: caSetting, Value: firstCA}}) // as from a backup
		if r := c.change(t, api.RingTrustChange{Op: api.CreateTokenOp}); r.CA != ca || r.Replacing || r.Exposed {
			t.Errorf("the new worker has %+v", r.PNs)
		}
		stolen.reachesNobody(t)
		cannotJoin(t, settingsOf(t, stolen.Settings.Ring.Token(string(c.Peer()))), "does not belong to this ring")
	})
}
