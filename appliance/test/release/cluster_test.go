//go:build integration || soak

package release

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/cscf/hss/digest"
)

const clusterDomain = "release.test"

// TestKeepsTheSurfaceOfACluster covers what only three nodes show.
func TestKeepsTheSurfaceOfACluster(t *testing.T) {
	eachRelease(t, func(t *testing.T, r *release) {
		c := e2e.Start(t, localSpec(clusterDomain, 3))
		n := r.nodeOf(c, 0)
		users := []string{"alice", "bob", "carol", "dave", "erin", "frank"}
		addSubscribers(t, n.Admin, users)
		check(t, crowd.WaitWhole(hangContext(t), n.Admin))
		// A recorded plan reports users and calls only if its S-CSCF has some.
		callers := map[string]*phone.Phone{}
		var callee string
		for _, user := range users {
			a := account{AOR: "sip:" + user + "@" + clusterDomain, User: user + "@" + clusterDomain, Password: e2e.Password}
			p := n.phone(t, a)
			check(t, p.Register(hangContext(t)))
			var home string
			checkSoon(t, "the S-CSCF of "+user, func() error {
				u, err := n.Admin.User(hangContext(t), a.AOR)
				home = u.SCSCF.Home
				return err
			})
			if callers[home] == nil {
				callers[home] = p
			} else {
				callee = a.AOR
			}
		}
		if len(callers) != len(c.Nodes) {
			t.Fatalf("%d users are assigned to only %d S-CSCFs", len(users), len(callers))
		}
		var talks []*phone.Talk
		talking, ended := make(chan *phone.Talk, 1), make(chan error, len(callers))
		for _, caller := range callers {
			go func() {
				_, err := caller.Call(t.Context(), callee, phone.CallOptions{OnTalk: func(talk *phone.Talk) { talking <- talk }})
				ended <- err
			}()
			select {
			case talk := <-talking:
				talks = append(talks, talk)
			case err := <-ended:
				t.Fatalf("the call was not answered: %v", err)
			}
		}
		for _, e := range r.surface.Demo.JSON {
			n.wantFields(t, e.key, e.value)
		}
		for _, talk := range talks {
			talk.HangUp()
			check(t, <-ended)
		}
		wantMetrics(t, r.surface.Demo.Metrics, n, r.nodeOf(c, 1), r.nodeOf(c, 2))

		codes := map[string]bool{}
		provoke := func(line, body string) {
			_, response := n.request(t, line, body)
			codes[errorCode(t, response)] = true
		}
		provoke("GET /v1/worker?id=p9", "")
		provoke("GET /v1/no-such-route", "")
		provoke("POST /v1/plan", `{"kind":"`+strings.Repeat("x", 100<<10)+`"}`)
		c.Nodes[1].Kill()
		c.Nodes[2].Kill()
		// A request that is still forwarded to the killed leader has an unknown outcome.
		checkSoon(t, "the loss of the leader", func() error {
			status, err := n.Admin.Status(hangContext(t))
			if err == nil && status.Leader != "" {
				err = fmt.Errorf("%s leads", status.Leader)
			}
			return err
		})
		provoke("PUT /v1/settings", `{"name":"ha.giveback","value":"manual"}`)
		if err := hasAll(codes, r.surface.Names["error code"]); err != nil {
			t.Errorf("error codes: got %v: %v", codes, err)
		}
	})
}

// TestKeepsTheResultOfTheDemo checks the fields, not the verdict: on a busy
// machine the demo may lose audio and exit with 1. Package demo tests that.
func TestKeepsTheResultOfTheDemo(t *testing.T) {
	eachRelease(t, func(t *testing.T, r *release) {
		out, exit := output(exec.CommandContext(hangContext(t), e2e.Binary(t), "demo", "--no-tui", "--json", "--for", "1s"))
		if err := hasFields(out, r.surface.Demo.Result); err != nil {
			t.Errorf("%v\n%v", err, exit)
		}
	})
}

func addSubscribers(t *testing.T, admin *api.Client, users []string) {
	t.Helper()
	var all []api.NewSubscriber
	for _, user := range users {
		impi := user + "@" + clusterDomain
		all = append(all, api.NewSubscriber{
			IMPI: impi, Realm: clusterDomain, Identities: []api.Identity{{URI: "sip:" + impi}},
			HA1: api.Credentials{MD5: digest.HA1(digest.MD5, impi, clusterDomain, e2e.Password)},
		})
	}
	_, err := admin.ImportSubscribers(hangContext(t), all)
	check(t, err)
}
