package joining

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"bellwether/appliance/trust/pki"
	"bellwether/controller/machine"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

// MaxOffset is how far the clock of a new machine may be from the founder's.
// Certificates bear an hour, but nonces, registrations and the sequence
// numbers of AKA are compared between nodes, in seconds.
const MaxOffset = time.Second

const (
	clockRounds = 3
	joinTime    = 10 * time.Second
	// servedWithin is how long a node may take to notice that it has the CA now: a
	// token can be made at once.
	servedWithin = 5 * time.Second
	servedAgain  = 200 * time.Millisecond
	// busyWithin is how long a join waits for another change of the membership.
	busyWithin = 15 * time.Second
	busyAgain  = time.Second
)

// Machine is a machine that is about to join.
type Machine struct {
	Node        string
	Role        string
	Controllers []Member         // of its configuration
	Now         func() time.Time // nil: time.Now
	Applicant   *Applicant       // nil for a node of cluster.controllers
	Request     *pki.Request     // nil: a new key
	Host        machine.Machine
}

// Joined is what a machine has joined.
type Joined struct {
	*pki.Bundle
	Begun  bool          // the cluster has begun to work
	Offset time.Duration // of this machine's clock from the founder's

	Membership state.Membership // revision 0 without an Applicant
}

// Join asks the founder to take this machine in. The new key leaves the
// machine never, the token's secret only when the other side has proved that
// it is of the token's cluster. It waits a while for another join to end.
func Join(ctx context.Context, t Token, m Machine) (Joined, error) {
	if m.Now == nil {
		m.Now = time.Now
	}
	switch {
	case t.Node != m.Node:
		return Joined{}, refusef(otherNode, "this token is for node %s, but this machine is configured as node %s; write node.name: %s, or make a token for %s on a voter", t.Node, m.Node, t.Node, m.Node)
	case t.Role != m.Role:
		return Joined{}, refusef(otherRole, "this token is for a %s, but the configuration makes this machine a %s", t.Role, m.Role)
	}
	var last error
	for _, addr := range t.Founders {
		j, err := joinInTurn(ctx, addr.String(), t, m)
		if err == nil {
			return j, nil
		}
		if last = err; ctx.Err() != nil {
			break
		}
		if refusal := new(Refusal); errors.As(err, &refusal) {
			break // the founder itself, not the way to it
		}
	}
	return Joined{}, last
}

// joinInTurn repeats joinAt while another change of the membership is in progress.
func joinInTurn(ctx context.Context, addr string, t Token, m Machine) (Joined, error) {
	for began := time.Now(); ; {
		j, err := joinAt(ctx, addr, t, m)
		if refusal := new(Refusal); !errors.As(err, &refusal) || refusal.Code != busy || time.Since(began) >= busyWithin {
			return j, err
		}
		select {
		case <-ctx.Done():
			return j, err
		case <-time.After(busyAgain):
		}
	}
}

func joinAt(ctx context.Context, addr string, t Token, m Machine) (Joined, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	c, offset, err := meet(ctx, addr, t, m)
	if err != nil {
		return Joined{}, err
	}
	defer c.Close()
	csr := m.Request
	if csr == nil {
		if csr, err = pki.NewRequest(m.Node); err != nil {
			return Joined{}, err
		}
	}
	req := request{Ask: askJoin, Secret: t.secret[:], Node: m.Node, Role: m.Role, Controllers: m.Controllers, CSR: csr.DER}
	if m.Applicant != nil {
		if req.Applicant, err = json.Marshal(m.Applicant); err != nil {
			return Joined{}, err
		}
	}
	rep, err := ask(c, req)
	if err != nil {
		return Joined{}, lost(addr, err)
	}
	b, err := csr.Bundle(rep.CA, rep.Cert)
	if err != nil {
		return Joined{}, fmt.Errorf("check the inviting node's answer: %w", err)
	}
	if sum, err := b.Fingerprint(); err != nil || sum != t.Fingerprint {
		return Joined{}, errors.New("the inviting node's answer names another certificate authority than the token")
	}
	j := Joined{Bundle: b, Begun: rep.Begun, Offset: offset}
	if m.Applicant != nil {
		if err := json.Unmarshal(rep.Membership, &j.Membership); err != nil {
			return Joined{}, fmt.Errorf("read the list of nodes: %w", err)
		}
	}
	return j, nil
}

func ask(c net.Conn, req request) (reply, error) {
	var rep reply
	if err := send(c, req); err != nil {
		return rep, err
	}
	if err := receive(c, &rep); err != nil {
		return rep, err
	}
	if rep.Refused != nil {
		return rep, rep.Refused
	}
	return rep, nil
}

// clockOffset says how far this clock is ahead of the other one, and how
// sure that is: of several rounds, by the fastest.
func clockOffset(c net.Conn, now func() time.Time) (offset, sure time.Duration, err error) {
	for i := range clockRounds {
		sent, monotonic := now(), time.Now()
		rep, err := ask(c, request{Ask: askClock})
		if err != nil {
			return 0, 0, err
		}
		trip := time.Since(monotonic)
		if o := sent.Add(trip / 2).Sub(time.Unix(0, rep.Time)); i == 0 || trip/2 < sure {
			offset, sure = o, trip/2
		}
	}
	return offset, sure, nil
}

// checkOffset refuses a clock that is off by more than MaxOffset for sure.
func checkOffset(offset, sure time.Duration) error {
	if offset.Abs()-sure <= MaxOffset {
		return nil
	}
	way := "ahead of"
	if offset < 0 {
		way = "behind"
	}
	return refusef("clock", "the clock of this machine is %v %s the inviting node's, and at most %v is allowed; set it ('timedatectl set-ntp true', then 'timedatectl' must say that the clock is synchronized) and join again",
		offset.Abs().Round(10*time.Millisecond), way, MaxOffset)
}

// unreachable says why there is no connection to the founder.
func unreachable(addr string, err error) error {
	switch {
	case errors.Is(err, mesh.ErrFingerprint):
		return refusef("fingerprint", "the server at %s presents a different certificate authority than the token names: the connection is intercepted, or the token is for another cluster; nothing was sent", addr)
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("nothing answers at the inviting node's address %s; start 'bellwether node' there first", addr)
	case errors.Is(err, context.DeadlineExceeded) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH):
		return fmt.Errorf("the inviting node's address %s is not reachable: %w; check that the machine is up and that no firewall blocks the port", addr, err)
	case errors.Is(err, mesh.ErrRefused):
		return fmt.Errorf("connect to the inviting node at %s: %w; only a node with the cluster's certificate authority can issue certificates", addr, err)
	}
	return fmt.Errorf("connect to the inviting node at %s: %w", addr, err)
}

// lost tells a refusal from a connection that broke.
func lost(addr string, err error) error {
	if refusal := new(Refusal); errors.As(err, &refusal) {
		return err
	}
	return fmt.Errorf("the inviting node at %s closed the connection: %w; try again with the same token", addr, err)
}

// meet finds the founder at an address, and compares the clocks. The connection ends with ctx.
func meet(ctx context.Context, addr string, t Token, m Machine) (net.Conn, time.Duration, error) {
	c, err := mesh.Stranger(ctx, m.Host, addr, t.ClusterID, t.Fingerprint, Protocol)
	for began := time.Now(); errors.Is(err, mesh.ErrNotServed) && time.Since(began) < servedWithin; {
		select {
		case <-ctx.Done():
		case <-time.After(servedAgain):
		}
		c, err = mesh.Stranger(ctx, m.Host, addr, t.ClusterID, t.Fingerprint, Protocol)
	}
	if err != nil {
		return nil, 0, unreachable(addr, err)
	}
	context.AfterFunc(ctx, func() { _ = c.Close() })
	offset, sure, err := clockOffset(c, m.Now)
	if err != nil {
		return nil, 0, lost(addr, err)
	}
	if err := checkOffset(offset, sure); err != nil {
		return nil, 0, err
	}
	return c, offset, nil
}

// Probe does what Join does before it uses a token that was parsed: it returns the offset
// of a clock from the founder's, or why that is not reached or the offset is too large.
func Probe(ctx context.Context, t Token, now func() time.Time) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	_, offset, err := meet(ctx, t.Founders[0].String(), t, Machine{Now: now})
	return offset, err
}
