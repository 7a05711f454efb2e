// Package drill rehearses the failover of a running cluster: each worker's
// group is switched to its standby and given back, by the same plans as an
// operator's, while synthetic subscribers are registered, ring, talk and send
// messages; a crowd of phones in this process says what that cost.
//
// It kills nothing and loses nothing on purpose. Real users are served by the
// same workers meanwhile, and share the outage of a planned switch, some tens
// of milliseconds. The synthetic subscribers are named drill-…; they are
// removed when the drill ends, and their calls with them, also where it fails, as
// long as the cluster takes the removal. A group that has no standby in sync is
// left out and named.
// What the drill switched it gives back, also when it is interrupted; Guard, in
// a process of its own, does both where the drill's process is killed.
// What an operator switched meanwhile is left as it is.
//
// Failure modes: where the cluster does not carry out a plan the drill goes on
// with the next worker, and says so in the report. Without a P-CSCF that is
// reached from here there is no drill.
package drill

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
	"bellwether/controller/state"
)

const (
	minUsers = 36
	calls    = 6
	ringing  = 4
	// wholeWithin is how long the cluster may take until every pair is in sync
	// after a switch.
	wholeWithin = time.Minute
	// endWithin is how long giving back and cleaning up may take.
	endWithin = 30 * time.Second
)

// Options say what to rehearse.
type Options struct {
	Admin *api.Client
	Port  uint16 // of the P-CSCFs
	Dir   string // where reports are stored, made if it is not there; empty: none is
	Say   func(format string, args ...any)

	// Streams are the ports for phones with the habits of real ones; nil: there are no such phones.
	Streams crowd.Ports

	// Guarded is read by Guard in another process, which cleans up if this one is
	// killed; nil: nobody does.
	Guarded io.Writer

	allowSlowCalls bool          // for tests: see crowd.Config
	habits         []phone.Habit // for tests; nil: all
}

// Switch is one rehearsed switch.
type Switch struct {
	Worker            string `json:"worker"` // whose group it was
	Kind              string `json:"kind"`   // failover or giveback
	OutageMS          int64  `json:"outage_ms"`
	RegistrationsLost int    `json:"registrations_lost"`
	ConfirmedLost     int    `json:"confirmed_lost"`
	RingingLost       int    `json:"ringing_lost"`

	Transports crowd.Transports `json:"transports"`
}

// Report is what the drill saw.
type Report struct {
	At time.Time `json:"at"`
	crowd.Figures
	Switches []Switch `json:"switches"`
	LeftOut  []string `json:"left_out"` // workers whose failover could not be rehearsed, and why
	File     string   `json:"file,omitempty"`
}

// Passed reports whether every worker's failover was rehearsed and nothing was lost.
func (r Report) Passed() bool { return len(r.Failures) == 0 && len(r.LeftOut) == 0 }

// Run rehearses. What was lost is in the report, which holds what was rehearsed
// also where there is an error.
func Run(ctx context.Context, o Options) (r Report, err error) {
	r = Report{At: time.Now().UTC(), Switches: []Switch{}, LeftOut: []string{}}
	st, err := o.Admin.Status(ctx)
	if err != nil {
		return r, err
	}
	d := &drill{Options: o, domain: st.Domain, password: rand.Text(), prefix: "drill-" + strings.ToLower(rand.Text()[:6]) + "-"}
	if d.proxies, d.local, err = entries(st.Nodes, o.Port); err != nil {
		return r, err
	}
	if err := d.room(); err != nil { // before anybody notices the drill
		return r, err
	}
	for _, w := range st.Workers {
		if hasUsers(w) {
			d.lanes++
		}
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endWithin)
		defer cancel()
		if rerr := removeAll(ctx, d.Admin, d.impis); rerr != nil {
			err = errors.Join(err, rerr)
			return // the guard tries it once more
		}
		d.tell(wordOver)
	}()
	o.Say("Adding %d synthetic subscribers %s0000 and so on, and registering their phones ...", d.users(), d.prefix)
	phones, err := d.open(ctx)
	if err != nil {
		return r, err
	}
	defer phones.Close()
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endWithin)
		defer cancel()
		phones.RemoveStreams(ctx)
		phones.Unregister(ctx)
	}()
	r.Figures = crowd.Sum(d.all(ctx, phones, st.Workers, &r))
	if err := ctx.Err(); err != nil {
		return r, err
	}
	return r, d.store(&r)
}

type drill struct {
	Options
	domain, password, prefix string
	impis                    []string
	proxies                  []netip.AddrPort
	local                    netip.Addr
	lanes                    int    // as many as there are groups of users
	away                     string // the worker whose group this drill has switched, or may have
}

// entries are the P-CSCFs, of the family of the first one, and the address
// from which this machine reaches them.
func entries(nodes []api.Node, port uint16) (all []netip.AddrPort, local netip.Addr, err error) {
	for _, n := range nodes {
		addr, err := netip.ParseAddr(n.Service)
		if err != nil || n.Leaving || len(all) > 0 && addr.Is4() != all[0].Addr().Is4() {
			continue
		}
		all = append(all, netip.AddrPortFrom(addr, port))
	}
	if len(all) == 0 {
		return nil, local, errors.New("no node has a service address that phones could use")
	}
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(all[0]))
	if err != nil {
		return nil, local, fmt.Errorf("find a route to %v: %w", all[0], err)
	}
	defer c.Close()
	return all, c.LocalAddr().(*net.UDPAddr).AddrPort().Addr(), nil
}

// users is enough phones for each group of a large cluster to get one that can be probed.
func (d *drill) users() int { return max(minUsers, 4*d.lanes) }

// open stores the subscribers and registers their phones.
func (d *drill) open(ctx context.Context) (*crowd.Crowd, error) {
	cfg := crowd.Config{
		Domain: d.domain, Password: d.password, Proxies: d.proxies, Local: d.local, Calls: calls, Ringing: ringing, Lanes: d.lanes,
		AllowSlowCalls: d.allowSlowCalls,
	}
	for i := range d.users() {
		name := fmt.Sprintf("%s%04d", d.prefix, i)
		cfg.Users, d.impis = append(cfg.Users, name), append(d.impis, name+"@"+d.domain)
	}
	d.tell(wordSubscriber, d.impis...)
	stored, err := d.Admin.ImportSubscribers(ctx, cfg.Subscribers())
	if err != nil {
		return nil, err
	}
	cfg.Ordinary = stored.WithoutShortName == 0
	phones, err := crowd.Open(cfg)
	if err != nil {
		return nil, err
	}
	if err = phones.Register(ctx); err == nil {
		err = phones.Cover(ctx, func(ctx context.Context, aor string) ([]string, error) {
			u, err := d.Admin.User(ctx, aor)
			return []string{u.PCSCF.Home, u.SCSCF.Home}, err
		})
	}
	if err != nil {
		phones.Close()
		return nil, err
	}
	d.addStreams(ctx, phones)
	return phones, nil
}

// all switches each worker's group, and gives it back.
func (d *drill) all(ctx context.Context, phones *crowd.Crowd, workers []api.Worker, r *Report) (verdicts []crowd.Verdict) {
	for _, w := range workers {
		if ctx.Err() != nil {
			return verdicts
		}
		why := cmp.Or(d.moved(ctx, w.ID), unfit(w))
		if why == "" && hasUsers(w) && !phones.Covers(w.ID) {
			why = "none of the drill's phones was assigned to it, so its outage cannot be measured"
		}
		if why != "" {
			r.LeftOut = append(r.LeftOut, w.ID+": "+why)
			continue
		}
		for _, s := range []struct{ kind, plan string }{{"failover", api.WorkerFailover}, {"giveback", api.WorkerGiveback}} {
			v, err := d.rehearse(ctx, phones, w.ID, s.plan)
			if err != nil {
				r.LeftOut = append(r.LeftOut, fmt.Sprintf("%s, %s: %v", w.ID, s.kind, err))
				if d.away == w.ID {
					d.restore(ctx, w.ID)
				}
				break
			}
			verdicts = append(verdicts, v)
			transports := crowd.SumTransports(v)
			r.Switches = append(r.Switches, Switch{w.ID, s.kind, v.Outage.Milliseconds(), v.RegistrationsLost, v.ConfirmedLost, v.RingingLost, transports})
			d.Say("%-9s %-9s outage %4d ms; lost: %d registrations, %d confirmed calls, %d ringing calls",
				w.ID, s.kind, v.Outage.Milliseconds(), v.RegistrationsLost, v.ConfirmedLost, v.RingingLost)
			if len(transports) > 0 {
				d.Say("  %s", transports.Line())
			}
			if s.plan == api.WorkerGiveback {
				d.back()
			}
		}
	}
	return verdicts
}

// hasUsers reports whether a worker's group has users, whose messages pass it.
func hasUsers(w api.Worker) bool { return state.Kind(w.Kind).Is(state.Assigned) }

// unfit says why the failover of a worker cannot be rehearsed, "" if it can.
func unfit(w api.Worker) string {
	switch {
	case !w.Connected:
		return "it is down"
	case w.Standby == "":
		return "its group has no standby"
	case !w.Synced:
		return "its standby is out of sync"
	}
	return ""
}

// moved says why a worker's group is not the drill's to switch: an operator, or
// the cluster, has moved something since. "": it is.
func (d *drill) moved(ctx context.Context, worker string) string {
	workers, err := d.Admin.Workers(ctx)
	if err != nil {
		return err.Error()
	}
	return moved(workers, worker)
}

func moved(workers []api.Worker, worker string) string {
	there := false
	for _, w := range workers {
		switch {
		case w.ID == worker && w.Serving != worker:
			return "its group is served by another worker; give it back first"
		case w.ID != worker && w.Serving == worker: // it would be switched as well
			return "it serves the group of " + w.ID + ", too; give that back first"
		}
		there = there || w.ID == worker
	}
	if !there {
		return "it was removed"
	}
	return ""
}

// rehearse carries out one plan, once the cluster is whole, and judges it.
func (d *drill) rehearse(ctx context.Context, phones *crowd.Crowd, worker, kind string) (crowd.Verdict, error) {
	wctx, cancel := context.WithTimeout(ctx, wholeWithin)
	defer cancel()
	if err := d.inSync(wctx, worker); err != nil {
		return crowd.Verdict{}, err
	}
	if err := phones.Settle(wctx); err != nil {
		return crowd.Verdict{}, err
	}
	if err := phones.Prepare(wctx); err != nil {
		return crowd.Verdict{}, err
	}
	return phones.Rehearse(ctx, kind+" "+worker, func(ctx context.Context) error { return d.carryOut(ctx, worker, kind) })
}

// carryOut plans and does something, unless an operator changes what it depends
// on: before the plan that is seen here, and after it the plan is refused.
func (d *drill) carryOut(ctx context.Context, worker, kind string) error {
	p, err := d.Admin.Plan(ctx, api.PlanRequest{Kind: kind, Target: worker})
	if err != nil {
		return err
	}
	if kind == api.WorkerFailover {
		if why := d.moved(ctx, worker); why != "" {
			return errors.New(why)
		}
		d.away = worker
		d.tell(wordAway, worker)
	}
	err = d.run(ctx, p)
	if fault := new(api.Error); kind == api.WorkerFailover && errors.As(err, &fault) && fault.Code == api.Conflict {
		d.back() // it was refused
	}
	return err
}

// back notes that the group that was away is with its worker, or was never away.
func (d *drill) back() {
	d.tell(wordHome, d.away)
	d.away = ""
}

func (d *drill) run(ctx context.Context, p api.Plan) error {
	res, err := d.Admin.RunPlan(ctx, api.PlanRun{Request: p.Request, Basis: p.Basis}, nil)
	if err == nil && res.Result != api.Done {
		err = fmt.Errorf("%s: %s", res.Result, res.Error)
	}
	return err
}

// restore gives a worker its group back where a rehearsal ended in between.
func (d *drill) restore(ctx context.Context, worker string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endWithin)
	defer cancel()
	if err := d.giveBack(ctx, worker); err != nil {
		d.Say("The group of %s may not have been given back to it (%v); see bellwether worker show %s", worker, err, worker)
		return
	}
	d.back()
}

// giveBack gives a worker its group back if another one serves it.
func (d *drill) giveBack(ctx context.Context, worker string) error {
	for {
		w, err := d.Admin.Worker(ctx, worker)
		if err == nil && w.Serving == w.ID {
			return nil
		}
		if err == nil {
			if err = d.inSync(ctx, worker); err == nil {
				err = d.carryOut(ctx, worker, api.WorkerGiveback)
			}
		}
		if err == nil {
			return nil
		}
		select { // a plan that the drill began may be under way
		case <-ctx.Done():
			return fmt.Errorf("give the group of %s back: %w", worker, err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// inSync waits until a worker's group has a standby that could take over.
func (d *drill) inSync(ctx context.Context, worker string) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		w, err := d.Admin.Worker(ctx, worker)
		if err == nil && w.Standby != "" && w.Synced {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(fmt.Errorf("its group has no standby in sync after %v", wholeWithin), err)
		case <-tick.C:
		}
	}
}

// room makes the folder of the reports, and sees whether one can be stored there.
func (d *drill) room() error {
	if d.Dir == "" {
		return nil
	}
	err := os.MkdirAll(d.Dir, 0o700)
	if err == nil {
		err = unix.Access(d.Dir, unix.W_OK|unix.X_OK)
	}
	if err != nil {
		return fmt.Errorf("nothing was rehearsed: the report could not be stored in %s: %w", d.Dir, err)
	}
	return nil
}

// store keeps the report.
func (d *drill) store(r *Report) error {
	if d.Dir == "" {
		return nil
	}
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("store the report: %w", err)
	}
	file := filepath.Join(d.Dir, r.At.Format("20060102T150405Z")+".json")
	if err := os.WriteFile(file, append(b, '\n'), 0o600); err != nil {
		return fmt.Errorf("store the report: %w", err)
	}
	r.File = file
	return nil
}
