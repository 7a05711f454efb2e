//go:build !race || soak

package branches

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/controller/api"
)

// call is one that lasts until somebody ends it.
type call struct {
	talk  chan *phone.Talk
	ended chan phone.Result
	*phone.Talk
}

func (f *firm) dial(from *desk, to string) *call {
	c := &call{talk: make(chan *phone.Talk, 1), ended: make(chan phone.Result, 1)}
	go func() {
		r, _ := from.Call(f.Context(), to, phone.CallOptions{OnTalk: func(t *phone.Talk) { c.talk <- t }}) // the Result has the error
		c.ended <- r
	}()
	return c
}

func (f *firm) connect(from, to *desk) *call {
	f.Helper()
	c := f.dial(from, to.uri())
	select {
	case c.Talk = <-c.talk:
	case r := <-c.ended:
		f.Fatalf("%s calls %s: %d %s, %v", from.user, to.user, r.Status, r.Reason, r.Err)
	}
	return c
}

func (c *call) hangUp() phone.Result {
	c.HangUp()
	return <-c.ended
}

// newPhone registers a new user, whose phone sends no audio: that would cost more than all else.
func (b *branch) newPhone(user string, mode phone.Mode, onTalk func(*phone.Talk)) *desk {
	b.Helper()
	b.setPassword(user, password)
	d := &desk{user: user}
	var err error
	d.Phone, err = phone.New(phone.Config{
		Machine: b.lan, AOR: d.uri(), Password: password, Domain: domain, Proxy: netip.AddrPortFrom(b.address(), 5060), LocalIP: b.address(),
		Quiet: true, Mode: mode, OnTalk: onTalk,
	})
	b.must(err)
	b.Cleanup(d.Close)
	b.must(d.Register(b.Context()))
	return d
}

func (b *branch) newSilentDesk() *desk { return b.newPhone("absent", phone.NoAnswer, nil) }

func (f *firm) hangUp(at *branch, d *desk) {
	f.Helper()
	r, err := at.Calls.HangUp(f.Context(), api.HangUp{User: d.user})
	if err != nil || len(r.Ended) != 1 {
		f.Fatalf("hang up %s at %v: %+v, %v", d.user, at, r, err)
	}
}

func userOf(uri string) string {
	return strings.TrimSuffix(strings.TrimPrefix(uri, "sip:"), "@"+domain)
}

// branchOf returns the number of a PN's branch, or "".
func branchOf(pn string) string {
	return strings.TrimSuffix(strings.TrimPrefix(pn, "10."), ".0.1:7500")
}

// listsCalls waits for a list of calls, each as "FROM>TO STATE BRANCH>BRANCH".
func (f *firm) listsCalls(at *branch, limit time.Duration, want ...string) (list api.CallList) {
	f.Helper()
	f.within(limit+time.Second, func() (err error) {
		var got []string
		list, err = at.Calls.List(f.Context(), api.CallQuery{Limit: 10})
		for _, c := range list.Calls {
			got = append(got, fmt.Sprintf("%s>%s %s %s>%s", userOf(c.From), userOf(c.To), c.State, branchOf(c.SOrig), branchOf(c.STerm)))
		}
		if err != nil || !slices.Equal(got, want) {
			return fmt.Errorf("%v lists the calls %q, %v; want %q", at, got, err, want)
		}
		return nil
	})
	return list
}

// listsRecords waits for call records, the newest first, each as "CALLER>CALLEE OUTCOME ENDED-BY SECONDS".
func (f *firm) listsRecords(at *branch, limit time.Duration, want ...string) (page api.CallRecordPage) {
	f.Helper()
	f.within(limit+time.Second, func() (err error) {
		var got []string
		page, err = at.Calls.Page(f.Context(), api.CallRecordQuery{Limit: 10})
		for _, r := range page.Records {
			got = append(got, fmt.Sprintf("%s>%s %s %s %.0f", userOf(r.Caller), userOf(r.To), r.Outcome, r.EndedBy, r.Duration))
		}
		if err != nil || !slices.Equal(got, want) {
			return fmt.Errorf("%v lists the records %q, %v; want %q", at, got, err, want)
		}
		return nil
	})
	return page
}

//test:long -run ^a_super_node$
func TestAnyPNListsTracesAndEndsACall(t *testing.T) {
	tiers(t, 2, func(f *firm, hq, b *branch) {
		other := f.branches[1]
		across, local := f.connect(hq.desks[0], b.desks[0]), f.connect(b.desks[1], b.desks[0])
		acrossRow, localRow := fmt.Sprintf("1101>%s confirmed 1>%d", b.desks[0].user, b.number), fmt.Sprintf("%s>%s confirmed %d>%[3]d", b.desks[1].user, b.desks[0].user, b.number)
		time.Sleep(100 * time.Millisecond) // an answer does not wait for the journal
		hq.restart()
		<-hq.joined
		for _, at := range f.branches {
			if list := f.listsCalls(at, 5*time.Second, acrossRow, localRow); list.Total != 2 {
				f.Errorf("%v counts %d calls", at, list.Total)
			}
		}
		if _, err := other.Calls.HangUp(f.Context(), api.HangUp{CallID: "unknown"}); !strings.Contains(fmt.Sprint(err), "there is no call") {
			f.Errorf("the end of an unknown call: %v", err)
		}
		_, err := other.Calls.HangUp(f.Context(), api.HangUp{CallID: across.CallID})
		f.must(err)
		<-across.FarEnded()
		f.listsCalls(other, 0, localRow)
		f.must(local.Hold(f.Context()))
		local.hangUp()

		hops := func(callID string) (pns []string, text string) {
			trace, err := other.Reports.Trace(f.Context(), api.TraceQuery{CallID: callID, Limit: 100})
			f.must(err)
			for _, m := range trace.Messages {
				pns, text = append(pns, branchOf(m.From.Worker), branchOf(m.To.Worker)), text+m.Raw
			}
			slices.Sort(pns)
			return slices.Compact(pns), text
		}
		pns, text := hops(local.CallID)
		if want := []string{"", fmt.Sprint(b.number)}; !slices.Equal(pns, want) || strings.Count(text, "BYE sip:") != 2 || !strings.Contains(text, `response="xxxxxxxx`) {
			f.Errorf("the call within a branch has passed %q, want %q, with a BYE and without credentials:\n%s", pns, want, text)
		}
		if pns, text = hops(across.CallID); !slices.Contains(pns, "1") || !slices.Contains(pns, fmt.Sprint(b.number)) || !strings.Contains(text, "ended by an operator") {
			f.Errorf("the call across has passed %q:\n%s", pns, text)
		}

		f.connect(b.desks[1], b.desks[0])
		f.cutOff(b)
		began := time.Now()
		if list := f.listsCalls(b, 0, localRow); list.Silent == 0 || time.Since(began) > 4*time.Second {
			f.Errorf("cut off, the list comes after %v and misses %d PNs", time.Since(began), list.Silent)
		}
		_, err = b.Calls.HangUp(f.Context(), api.HangUp{User: b.desks[0].user})
		if f.listsCalls(b, 0); !strings.Contains(fmt.Sprint(err), "ended calls: 1; PN") {
			f.Errorf("cut off, the end of a user's calls: %v", err)
		}
	})
}

func TestAFailureNamesThePNWhereItArose(t *testing.T) {
	simulate(t, 3, 0, 1, func(f *firm) {
		a, b := f.branches[0], f.branches[1]
		busy := b.newPhone("busy", phone.Busy, nil)
		r := <-f.dial(a.desks[0], busy.uri()).ended
		page, err := f.branches[2].Reports.Failures(f.Context(), api.FailureQuery{Refused: true, Limit: 10})
		if f.must(err); len(page.Failures) != 1 {
			t.Fatalf("the refusals are %+v", page.Failures)
		}
		if got := page.Failures[0]; got.CallID != r.CallID || got.Cause != "callee busy" || got.Hops[0].Worker != a.peer() || got.Hops[len(got.Hops)-1].Worker != b.peer() {
			t.Errorf("the refusal is %+v", got)
		}
		f.listsRecords(b, 0, "1101>busy refused  0")
		if s := a.CallStats(); s.Started != 1 || s.InProgress != 0 || s.Failed != 0 {
			t.Errorf("the caller's PN has %+v", s)
		}
	})
}

func TestTheCallOfARemovedSubscriberEndsAtTheHeal(t *testing.T) {
	simulate(t, 3, 1, 0, func(f *firm) {
		hq, b := f.branches[0], f.branches[3]
		c := f.connect(b.newPhone("caller", phone.Answer, nil), b.newPhone("callee", phone.Answer, nil))
		f.cutOff(b)
		time.Sleep(3 * time.Second)
		f.must(hq.removeUser("callee"))
		f.listsCalls(b, 0, "caller>callee confirmed 4>4")
		f.net.Restore()
		f.listsCalls(b, 15*time.Second)
		<-c.FarEnded()
	})
}

//test:long
func TestACallEndsWhenItsBYEPassesAPNBy(t *testing.T) {
	simulate(t, 3, 0, 1, func(f *firm) {
		a, b, c := f.branches[0], f.branches[1], f.branches[2]
		talks := make(chan *phone.Talk, 1)
		caller, callee := a.newPhone("caller", phone.Answer, nil), b.newPhone("callee", phone.Answer, func(t *phone.Talk) { talks <- t })
		l := c.watch(c.desks[0], "dialog", caller.uri())
		first := f.connect(caller, callee)
		l.shows(time.Second, lit)
		a.kill()
		time.Sleep(10 * time.Second)
		f.listsCalls(c, 0, "caller>callee confirmed >2")
		(<-talks).HangUp()
		<-first.FarEnded()
		time.Sleep(20 * time.Second)
		a.start()
		f.listsRecords(c, 5*time.Second, "caller>callee answered callee 10")
		f.listsCalls(c, 0)
		l.shows(time.Second, dark)

		// Now no BYE comes at all.
		f.connect(caller, callee)
		time.Sleep(65 * time.Second)
		f.listsCalls(c, 0, "caller>callee confirmed 1>2")
		l.shows(0, lit)
		a.lan.Virtual.Exit(1)
		b.lan.Virtual.Exit(1)
		time.Sleep(160 * time.Second)
		f.listsCalls(c, 0)
		l.shows(0, dark)
	})
}

func TestCallRecordsOutlastTheirPN(t *testing.T) {
	simulate(t, 4, 0, 2, func(f *firm) {
		a, b := f.branches[0], f.branches[1]
		time.Sleep(5 * time.Second)
		f.cutOff(a)
		f.must(a.callWithin())
		page, err := a.Calls.Page(f.Context(), api.CallRecordQuery{Limit: 1})
		if f.must(err); len(page.Records) != 1 || page.Next == "" || page.Silent != 3 {
			t.Fatalf("cut off, the first page is %+v", page)
		}
		f.net.Restore()
		time.Sleep(40 * time.Second)
		count := func(at *branch, silent int) {
			t.Helper()
			page, err := at.Calls.Page(f.Context(), api.CallRecordQuery{Limit: 10})
			if err != nil || len(page.Records) != 2 || page.Silent != silent {
				t.Fatalf("%v lists %+v, %v; want 2 records and %d silent PNs", at, page, err, silent)
			}
		}
		count(b, 0)
		a.kill()
		time.Sleep(3 * time.Second)
		count(f.branches[3], 1)
		// The next PN has the only copy now, and must not leave with it.
		f.must(b.LeaveRing(f.Context(), b.peer(), false))
		b.kill()
		count(f.branches[3], 1)
	})
}
