package main

import (
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const (
	callerPort = 5070 // of the phones that call
	calleePort = 5080
	sockets    = 10_000 // that sipp may have; so many phones there are at most
)

// job is one run of sipp.
type job struct {
	scenario      string          // file
	port          int             // of the phones
	first, phones int             // the first one, and how many there are
	rate          int             // a second
	times         int             // 0: it answers calls until everything has ended
	atOnce        int             // the most operations under way; 0: as many as there are sockets
	only          map[string]bool // if not nil, the users that take part
}

// sipp plays phones against their proxies.
type sipp struct {
	dir     string // with the scenarios
	proxy   func(user string) netip.AddrPort
	waiting []*exec.Cmd
}

func user(i int) string { return fmt.Sprintf("u%06d", i) }

func users(n int) (all []string) {
	for i := range n {
		all = append(all, user(i))
	}
	return all
}

// fields writes what the scenarios need to know of each phone. Each has an address
// of its own; it calls the one whose number is higher by that of the talkers.
func (j job) fields(file string) error {
	var b strings.Builder
	b.WriteString("SEQUENTIAL\n")
	for i := j.first; i < j.first+j.phones; i++ {
		u := user(i)
		if j.only != nil && !j.only[u] {
			continue
		}
		fmt.Fprintf(&b, "%s;127.%d.%d.%d;%d;[authentication username=%s@%s password=%s];%s\n",
			u, 64+i>>14, i>>7&127, 1+i&127, j.port, u, realm, password(u), user(i+talkers))
	}
	return os.WriteFile(file, []byte(b.String()), 0o600)
}

// split divides a job among the proxies, in proportion to their phones.
func (j job) split(proxy func(user string) netip.AddrPort) map[netip.AddrPort]job {
	parts := map[netip.AddrPort]job{}
	for i := range j.times {
		u := user(j.first + i%j.phones)
		part, ok := parts[proxy(u)]
		if !ok {
			part = j
			part.times, part.only = 0, map[string]bool{}
		}
		part.only[u] = true
		part.times++
		part.rate = max(1, (j.rate*part.times+j.times/2)/j.times)
		parts[proxy(u)] = part
	}
	return parts
}

// run has phones do what a scenario says, by one sipp for each proxy, and says how often that failed.
func (p *sipp) run(ctx context.Context, j job) (failed int, err error) {
	if j.times == 0 { // one sipp answers all proxies
		return p.runAt(ctx, p.proxy(user(j.first)), j)
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for to, part := range j.split(p.proxy) {
		wg.Go(func() {
			n, errPart := p.runAt(ctx, to, part)
			mu.Lock()
			defer mu.Unlock()
			failed, err = failed+n, errors.Join(err, errPart)
		})
	}
	wg.Wait()
	return failed, err
}

func (p *sipp) runAt(ctx context.Context, to netip.AddrPort, j job) (failed int, err error) {
	name := filepath.Join(p.dir, to.Addr().String()+"-"+j.scenario)
	fields, figures := name+".csv", name+".figures.csv"
	if err := j.fields(fields); err != nil {
		return 0, err
	}
	args := []string{"-sf", j.scenario, "-inf", fields, "-p", strconv.Itoa(j.port), "-nostdin", "-trace_err", "-error_file", name + ".log"}
	args = append(args, "-t", "ui", "-ip_field", "1", "-max_socket", strconv.Itoa(sockets+100))
	if j.times > 0 {
		args = append(args, "-r", strconv.Itoa(j.rate), "-m", strconv.Itoa(j.times), "-l", strconv.Itoa(cmp.Or(j.atOnce, sockets)),
			"-trace_stat", "-stf", figures, "-fd", "1", "-timeout", "120s", to.String())
	}
	cmd := exec.CommandContext(ctx, "sipp", args...)
	cmd.Dir = p.dir
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	if j.times == 0 {
		p.waiting = append(p.waiting, cmd)
		return 0, nil
	}
	ended := cmd.Wait() // with an error also where only some operations failed
	done, err := successful(figures)
	if err != nil {
		return 0, fmt.Errorf("sipp %s: %w, %w\n%s", j.scenario, ended, err, logs(p.dir))
	}
	return j.times - done, os.Remove(figures)
}

// end ends those that answer calls.
func (p *sipp) end() {
	for _, cmd := range p.waiting {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	}
}

// successful reads how many operations were, from the last line of sipp's statistics.
func successful(file string) (int, error) {
	f, err := os.Open(file)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	in := csv.NewReader(f)
	in.Comma, in.FieldsPerRecord = ';', -1
	lines, err := in.ReadAll()
	if err != nil {
		return 0, err
	}
	if len(lines) < 2 {
		return 0, errors.New("its statistics are empty")
	}
	i := slices.Index(lines[0], "SuccessfulCall(C)")
	if i < 0 {
		return 0, errors.New("its statistics have no SuccessfulCall(C)")
	}
	return strconv.Atoi(lines[len(lines)-1][i])
}
