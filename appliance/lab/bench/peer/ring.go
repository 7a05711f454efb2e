package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"

	"bellwether/appliance/lab/localring"
	"bellwether/appliance/ops/p2p"
)

const (
	digestRegister = "digest_register.xml"
	// pnRate is registrations a second. Each is two requests of a stranger, of which a PN takes 1,000.
	pnRate   = 400
	ringSize = 5
)

// The profiles of a ring.
const (
	lonePN    profile = "lone PN"
	atOwner   profile = "five PNs, at the owner"
	elsewhere profile = "five PNs, at another PN"
)

// ringPlan compares registrations by way of another PN with those at the owner.
func ringPlan(binary string) ([]*run, []row) {
	var runs []*run
	for _, p := range []profile{elsewhere, atOwner} {
		runs = append(runs, &run{system: func() system { return &ring{binary: binary, profile: p} }, load: load{registration, pnRate}})
	}
	return runs, []row{{"-", elsewhere, runs[0], runs[1]}}
}

// ring is PNs as processes.
type ring struct {
	binary  string
	profile profile
	pns     []*localring.PN
	servers servers
}

func pnAddress(i int) netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 2, byte(1 + i)}) }

func (r *ring) String() string        { return "Bellwether, " + string(r.profile) + ", with digest" }
func (r *ring) proxy() netip.AddrPort { return netip.AddrPortFrom(pnAddress(0), 5060) }
func (r *ring) registers() string     { return digestRegister }

func (r *ring) processes() (all []int) {
	for _, p := range r.pns {
		all = append(all, p.PID())
	}
	return all
}

func (r *ring) stop() (err error) {
	for _, p := range r.pns {
		err = errors.Join(err, p.Stop())
	}
	return err
}

func (r *ring) start(ctx context.Context, dir string, users []string) (err error) {
	size := ringSize
	if r.profile == lonePN {
		size = 1
	}
	for i := range size {
		p := &localring.PN{Binary: r.binary, Flags: []string{"--address", pnAddress(i).String()}}
		if p.Dir = filepath.Join(dir, fmt.Sprint("pn", i)); i == 0 {
			err = p.Found(realm)
		} else {
			err = p.Join(ctx, r.pns[0])
		}
		if err != nil {
			return err
		}
		r.pns = append(r.pns, p)
	}
	if r.servers, err = subscribe(ctx, r.pns[0].Client, users); r.profile == elsewhere {
		r.servers.moveFromOwners(users)
	}
	return err
}

// servers has the PN at which each user registers.
type servers map[string]netip.Addr

// subscribe adds the users to a ring, and returns the address of the owner of each.
func subscribe(ctx context.Context, c p2p.Client, users []string) (owners servers, err error) {
	owners = servers{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for some := range slices.Chunk(users, 1+len(users)/32) {
		wg.Go(func() {
			for _, name := range some {
				u, errUser := c.SetPassword(ctx, name, password(name))
				mu.Lock()
				owners[name], err = u.SIP.Addr(), errors.Join(err, errUser)
				mu.Unlock()
				if errUser != nil {
					return
				}
			}
		})
	}
	wg.Wait()
	return owners, err
}

// moveFromOwners replaces each user's owner by one of the four other PNs, each in turn.
func (s servers) moveFromOwners(users []string) {
	for i, u := range users {
		owner := int(s[u].As4()[3]) - 1
		s[u] = pnAddress((owner + 1 + i%(ringSize-1)) % ringSize)
	}
}

// registrations returns what runs a job of one registration a phone, by one sipp for each PN.
func (s servers) registrations(dir string) func(context.Context, job) (int, error) {
	return func(ctx context.Context, j job) (failed int, err error) {
		var mu sync.Mutex
		var wg sync.WaitGroup
		for i := range ringSize {
			part := j
			part.only = map[string]bool{}
			for n := j.first; n < j.first+j.phones; n++ {
				if s[user(n)] == pnAddress(i) {
					part.only[user(n)] = true
				}
			}
			part.times, part.rate = len(part.only), j.rate*len(part.only)/j.times
			wg.Go(func() {
				n, errPart := (&sipp{dir: dir, to: netip.AddrPortFrom(pnAddress(i), 5060)}).run(ctx, part)
				mu.Lock()
				defer mu.Unlock()
				failed, err = failed+n, errors.Join(err, errPart)
			})
		}
		wg.Wait()
		return failed, err
	}
}
