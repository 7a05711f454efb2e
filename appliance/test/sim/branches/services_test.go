//go:build !race || soak

package branches

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/service/dialplan"
)

func (b *branch) admin() *pnadmin.Source {
	return pnadmin.New(b.PN, pnadmin.Config{Self: b.peer(), Domain: domain, Dir: b.dir, Log: slog.New(slog.DiscardHandler)})
}

func (b *branch) store(cmds ...state.Command) error {
	return b.Directory.ChangeDialPlan(b.Context(), cmds, dialplan.Sites{})
}

// agree waits until every PN has a user's services and an extension.
func (f *firm) agree(u state.MMTel, e state.Extension) {
	f.Helper()
	f.within(time.Minute, func() error {
		return concurrently(f.branches, func(b *branch) error {
			st, _ := b.Directory.DialPlan()
			services, _ := st.MMTel(u.IMPI)
			extension, _ := st.Extension(e.Number)
			services.Internal, extension.Internal = nil, nil // which an audit adds
			if !reflect.DeepEqual(services, u) || !reflect.DeepEqual(extension, e) {
				return fmt.Errorf("%v has %+v, %+v and %+v", b, services, extension.Group, extension.Hours)
			}
			return nil
		})
	})
}

func sales(night bool, members ...state.Target) state.Extension {
	return state.Extension{
		Number: "60", Group: &state.RingGroup{Members: members, Strategy: state.RingAll, RingSeconds: 20}, Hours: &state.OpeningHours{Closed: "21", Night: night},
	}
}

func TestSimultaneousEditsAtSeveralPNsAreAllKept(t *testing.T) {
	simulate(t, 2, 1, 0, func(f *firm) {
		const impi = "21@" + domain
		hq, north, ship := f.branches[0], f.branches[1], f.branches[2]
		hq.setPassword("21", password)
		user, group := state.MMTel{IMPI: impi}, sales(false, "21")
		f.must(hq.store(group.Put()))
		f.setRoundTrip(40 * time.Millisecond)
		edits := map[*branch][]state.Command{
			hq:    {state.MMTel{IMPI: impi, ForwardBusy: "22"}.PutOver(user), sales(false, "21", "22").PutOver(group)},
			north: {state.MMTel{IMPI: impi, Withhold: true}.PutOver(user), sales(true, "21").PutOver(group)},
			ship:  {state.MMTel{IMPI: impi, DoNotDisturb: true}.PutOver(user)},
		}
		f.must(concurrently(f.branches, func(b *branch) error { return b.store(edits[b]...) }))
		all := state.MMTel{IMPI: impi, ForwardBusy: "22", Withhold: true, DoNotDisturb: true}
		f.agree(all, sales(true, "21", "22"))

		for _, b := range []*branch{north, ship} {
			f.cutOff(b)
			time.Sleep(10 * time.Second)
			f.must(b.store(state.MMTel{IMPI: impi, RingSeconds: b.number}.PutOver(user)))
			f.net.Restore()
			all.RingSeconds = b.number
			f.agree(all, sales(true, "21", "22"))
		}
	})
}

func TestServicesAndHoursEndWithTheirSubscriber(t *testing.T) {
	simulate(t, 2, 1, 0, func(f *firm) {
		hq, ship := f.branches[0], f.branches[2]
		user, hours := state.MMTel{IMPI: "21@" + domain, Withhold: true}, state.Extension{Number: "21", Hours: &state.OpeningHours{Closed: "22"}}
		noServices, noHours := state.MMTel{IMPI: user.IMPI}, state.Extension{Number: "21"}
		hq.setPassword("21", password)
		f.must(hq.store(user.Put(), hours.Put()))
		f.agree(user, hours)

		// The listing is lost, and the owner's audit brings it back.
		key := hq.Directory.SharedKeys("directory/")[0]
		listing := hq.Directory.Shared(key)[0]
		listing.Value = nil
		f.must(hq.Directory.PutShared(f.Context(), key, listing))
		time.Sleep(time.Second)
		f.agree(user, hours)

		f.cutOff(ship)
		time.Sleep(10 * time.Second)
		f.must(hq.Directory.RemoveSubscriber(f.Context(), "sip:"+user.IMPI))
		time.Sleep(time.Second)
		for _, key := range hq.Directory.SharedKeys("dial/") {
			if left := hq.Directory.Shared(key); len(left) > 0 {
				f.Errorf("%s still has %v", key, left)
			}
		}
		hours.Hours.Night = true
		f.must(ship.store(state.MMTel{IMPI: user.IMPI, DoNotDisturb: true}.Put(), hours.Put()))
		f.net.Restore()
		f.agree(noServices, noHours)
		time.Sleep(5 * time.Second)
		hq.setPassword("21", password)
		time.Sleep(time.Second)
		f.agree(noServices, noHours)
	})
}

func TestARingFollowsTheClustersServicesAndKeepsItsOwn(t *testing.T) {
	simulate(t, 2, 0, 0, func(f *firm) {
		const impi = "21@" + domain
		worker, north := f.branches[0], f.branches[1]
		var cluster atomic.Pointer[state.State]
		cluster.Store(state.New())
		atCluster := func(cmds ...state.Command) {
			st, results := cluster.Load().Apply(cluster.Load().Index()+1, cmds)
			for _, r := range results {
				f.must(r.Check())
			}
			cluster.Store(st)
			time.Sleep(3 * time.Second)
		}
		ctx, cancel := context.WithCancel(f.Context())
		var wg sync.WaitGroup
		wg.Go(func() { worker.Directory.Provision(ctx, cluster.Load) })
		wg.Go(func() { worker.Directory.CopyServices(ctx, cluster.Load) })
		defer wg.Wait()
		defer cancel()
		addAnn := state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{{
			IMPI: "ann", HA1: state.HA1{"MD5": digest.HA1(digest.MD5, "ann", domain, password)}, Realm: domain, Identities: []state.Identity{{URI: "sip:" + impi}},
		}}}}
		atCluster(addAnn, state.MMTel{IMPI: "ann", Withhold: true}.Put(), sales(false, "21").Put())
		f.agree(state.MMTel{IMPI: impi, Withhold: true}, sales(false, "21"))

		plan := north.admin().DialPlan
		_, errUser := plan().SetUserServices(ctx, api.ServicesChange{User: "21", Withhold: new(false)})
		_, errGroup := plan().SetNight(ctx, api.NightSwitch{Number: "60", On: true})
		if err := errors.Join(errUser, errGroup); strings.Count(fmt.Sprint(err), "set at the cluster") != 2 {
			f.Errorf("changes of the cluster's settings get %v", err)
		}
		_, err := plan().SetUserServices(ctx, api.ServicesChange{User: "21", RingSeconds: new(7)})
		f.must(err)
		atCluster(state.MMTel{IMPI: "ann", BlockAnonymous: true, RingSeconds: 9}.Put(), sales(true, "21").Put())
		north.restart()
		f.agree(state.MMTel{IMPI: impi, BlockAnonymous: true, RingSeconds: 7}, sales(true, "21"))
		<-north.joined
		if page, err := north.admin().DialPlan().Routes(ctx, "", "", 1); !strings.Contains(fmt.Sprint(page.Warnings), impi+" overrides the cluster's") {
			f.Errorf("the warnings are %q, %v", page.Warnings, err)
		}

		none := state.Extension{Number: "60"}
		atCluster(state.MMTel{IMPI: "ann"}.Put(), none.Put())
		f.agree(state.MMTel{IMPI: impi, RingSeconds: 7}, none)
		atCluster(state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: "ann"}}, addAnn)
		f.agree(state.MMTel{IMPI: impi}, none)
	})
}
