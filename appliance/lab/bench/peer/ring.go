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

// profile is the size of a ring, and where its phones register.
type profile string

// The profiles of a ring.
const (
	lonePN    profile = "lone PN"
	atOwner   profile = "five PNs, at the owner"
	elsewhere profile = "five PNs, at another PN"
)

// ringPlan compares registrations by way of another PN with those at the owner.
func ringPlan(binary string) []row {
	var runs []*run
	for _, p := range []profile{elsewhere, atOwner} {
		runs = append(runs, &run{system: func() system { return &ring{binary: binary, profile: p} }, load: load{registration, pnRate}})
	}
	return []row{{"another_pn_to_owner", runs[0], runs[1]}}
}

// ring is PNs as processes.
type ring struct {
	binary  string
	profile profile
	pns     []*localring.PN
	servers servers
}

func (r *ring) String() string                   { return "Bellwether, " + string(r.profile) + ", with digest" }
func (r *ring) proxy(user string) netip.AddrPort { return r.servers.proxy(user) }
func (r *ring) registers() string                { return digestRegister }

func (r *ring) processes() (all []int) {
	for _, p := range r.pns {
		all = append(all, p.Processes()...)
	}
	return all
}

func (r *ring) stop() (err error) {
	for _, p := range r.pns {
		err = errors.Join(err, p.Stop())
	}
	return err
}

func (r *ring) start(ctx context.Context, dir string, in subnet, users []string) (err error) {
	size := ringSize
	if r.profile == lonePN {
		size = 1
	}
	for i := range size {
		p := &localring.PN{Binary: r.binary, Flags: []string{"--address", in.host(1 + i).String()}}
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
		r.servers.moveFromOwners(in, users)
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
func (s servers) moveFromOwners(in subnet, users []string) {
	for i, u := range users {
		owner := int(s[u].As4()[3]) - 1
		s[u] = in.host(1 + (owner+1+i%(ringSize-1))%ringSize)
	}
}

func (s servers) proxy(user string) netip.AddrPort { return netip.AddrPortFrom(s[user], 5060) }
