//go:build !race || soak

package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/test/sim/chain"
	"bellwether/controller/api"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/email/emailtest"
)

// withSite plays a story in an office whose site has a button.
func withSite(t *testing.T, site string, play func(s *chainStage)) {
	script, err := chain.Parse(site)
	if err != nil {
		t.Fatal(err)
	}
	inBubble(t, func(t *testing.T, story *story) { play(newChainStage(t, story, script.Site, 1)) })
}

// act carries out lines of a script.
func (s *chainStage) act(lines ...string) {
	for _, line := range lines {
		words := append(strings.Fields(line), "")
		s.must(s.begin(chain.Action{Party: words[0], Verb: words[1], Target: words[2]}))
		time.Sleep(time.Second)
	}
}

// wantButton checks what a page is told before a call.
func (s *chainStage) wantButton(want string) {
	s.t.Helper()
	browser := s.hosts["v1"].Start("browser")
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		return browser.Dial(ctx, network, nil, address)
	}}}
	time.Sleep(time.Second)
	r, err := client.Get("http://" + s.proxyAddress(s.all[0]) + "/config")
	s.must(err)
	var page struct {
		Availability, Opens string
		Voicemail           bool
	}
	s.must(errors.Join(json.NewDecoder(r.Body).Decode(&page), r.Body.Close()))
	if got := fmt.Sprint(page); got != want {
		s.t.Fatalf("the page is told %s, want %s", got, want)
	}
}

// wantVisit checks the last visit of a visitor.
func (s *chainStage) wantVisit(visitor, answerer string, tones ...string) {
	s.t.Helper()
	s.Listen(chainPace.Listen)
	if v := s.page(visitor).Visit(); v.Answerer != answerer || !slices.Equal(v.Tones, tones) {
		s.t.Fatalf("the visit is %+v, want %q with the tones %v", v, answerer, tones)
	}
}

func (s *chainStage) wantCauses(want ...string) {
	s.t.Helper()
	page, err := s.admin.MissedCalls(s.t.Context(), api.MissedCallQuery{})
	var got []string
	for _, m := range slices.Backward(page.Calls) {
		got = append(got, m.Cause)
	}
	if err != nil || !slices.Equal(got, want) {
		s.t.Fatalf("the missed calls are %v, %v; want %v", got, err, want)
	}
}

func (s *chainStage) awaitAlarm(code string, raised bool) {
	s.t.Helper()
	s.await(fmt.Sprint("the alarm ", code, " is ", raised), func() error {
		st, err := s.all[len(s.all)-1].status()
		if slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool { return strings.HasPrefix(a.Code, code) }) != raised {
			return fmt.Errorf("the alarms are %+v", st.Alarms)
		}
		return err
	})
}

// reload changes the web-call keys of all nodes.
func (s *chainStage) reload(change func(*config.WebCall)) {
	for _, n := range s.all {
		next := *n.current()
		change(&next.WebCall)
		n.reloaded.Store(&next)
	}
}

func TestTheButtonFollowsARingGroup(t *testing.T) {
	withSite(t, "60: members=22,23 overflow=mailbox:21\n21: mailbox\n24: mailbox\nweb: agents=60", func(s *chainStage) {
		s.wantButton("{available  true}")
		s.act("v1 call", "23 answer")
		s.wantVisit("v1", chain.Person, "23")
		s.act("v1 hangup", "v1 call")
		time.Sleep(chain.RingTime)
		s.wantVisit("v1", chain.Machine, "mailbox:21")

		s.act("v1 hangup", "22 dnd on", "23 dnd on")
		s.wantButton("{away  true}")
		s.act("v1 call")
		s.wantVisit("v1", chain.Machine, "mailbox:21")

		s.act("v1 hangup", "22 dnd off")
		_, err := s.admin.SetHours(s.t.Context(), api.HoursChange{Number: chain.Group, Hours: new("sat 09:00-17:00"), Timezone: new("UTC"), Closed: new("mailbox:24")})
		s.must(err)
		s.wantButton("{closed 2000-01-01T09:00:00Z true}")
		s.act("v1 call")
		s.wantVisit("v1", chain.Machine, "mailbox:24")
		s.act("v1 hangup", "v1 chat")
		s.wantCauses(api.MissedVoicemail, api.MissedVoicemail, api.MissedVoicemail, api.MissedClosed)

		_, err = s.admin.SetHours(s.t.Context(), api.HoursChange{Number: chain.Group, Closed: new("25")})
		s.must(err)
		s.wantButton("{available  false}")
		s.act("v1 call", "25 answer")
		s.wantVisit("v1", chain.Person, "25")

		s.act("v1 hangup")
		_, err = s.admin.RemoveExtension(s.t.Context(), api.ExtensionRemoval{Number: chain.Group, Part: "group"})
		s.must(err)
		s.wantButton("{away  false}")
	})
}

func TestAnAgentHearsThePromptUntilTheKey(t *testing.T) {
	withSite(t, "22: codecs=pcma\nweb: confirm agents=22", func(s *chainStage) {
		s.act("v1 call", "22 answer")
		if v := s.Listen(time.Second)["22"]; !v.Sound || len(v.Tones) > 0 {
			s.t.Fatalf("22 %v; want the prompt", v)
		}
		s.wantVisit("v1", chain.Nobody)
		s.act("22 key 1")
		s.wantVisit("v1", chain.Person, "22")
		if v := s.Listen(time.Second)["22"]; !slices.Equal(v.Tones, []string{"v1"}) || v.Garbled {
			s.t.Fatalf("22 %v; want the visitor", v)
		}
	})
}

func TestTheProxiesAddTheirSubscriberAgain(t *testing.T) {
	withSite(t, "web: agents=22", func(s *chainStage) {
		s.must(s.admin.RemoveSubscriber(s.t.Context(), "webcall-proxy@"+domain))
		time.Sleep(time.Minute)
		s.act("v1 call", "22 answer")
		s.wantVisit("v1", chain.Person, "22")
	})
}

func TestABannedVisitorIsCutOffAndAPhoneAtThatAddressIsNot(t *testing.T) {
	withSite(t, "site: nodes=3\nweb: agents=22", func(s *chainStage) {
		ctx := s.t.Context()
		s.hosts["v1"] = s.hosts["22"]
		s.act("v1 call", "22 answer")
		status, err := s.admin.WebCalls(ctx)
		s.must(err)
		ban, err := s.admin.BanVisitor(ctx, status.Calls[0].CallID, time.Minute)
		s.must(err)
		time.Sleep(2 * time.Second)
		if !s.page("v1").Visit().Over || ban.Prefix.String() != status.Calls[0].Address+"/32" {
			s.t.Fatalf("the visit is %+v after the ban %+v", s.page("v1").Visit(), ban)
		}
		s.act("v1 call", "v1 leave", "v2 call", "22 answer")
		s.wantVisit("v2", chain.Person, "22")
		s.wantCauses()
		time.Sleep(time.Minute)
		s.act("v2 hangup", "v1 call", "v1 leave")
		missed, err := s.admin.MissedCalls(ctx, api.MissedCallQuery{})
		s.must(err)
		again, err := s.admin.BanVisitor(ctx, missed.Calls[0].ShortID(), time.Minute)
		if err != nil || again.Prefix != ban.Prefix {
			s.t.Errorf("the ban of the message's visitor is %+v, %v", again, err)
		}
	})
}

//test:long
func TestAVisitorsMessageIsMailedAfterItsProxyHasDied(t *testing.T) {
	withSite(t, "site: nodes=3\nweb: agents=22", func(s *chainStage) {
		ctx := s.t.Context()
		s.admin = s.all[2].admin
		g, err := s.admin.AgentGroup(ctx, "default")
		g.Email = []string{"owner@example.org"}
		s.must(errors.Join(err, s.admin.PutAgentGroup(ctx, g, true)))
		s.act("v1 call", "v1 leave")
		s.awaitAlarm("webcall_mail_failing", true)

		s.all[0].powerOff()
		server := emailtest.New(s.t, address(100).String()+":587", email.StartTLS)
		l, err := s.phones.Start("smtp").Listen("tcp", server.Address)
		s.must(err)
		server.Serve(l)
		s.await("voicemail has a mail server", func() error {
			_, err := s.admin.SetVoicemailSettings(ctx, server.Settings())
			return err
		})
		time.Sleep(time.Minute)
		if m := server.Next(); !strings.Contains(m.Text, "> a message of v1-0") {
			s.t.Errorf("the mail is %+v", m)
		}
		s.awaitAlarm("webcall_mail_failing", false)
	})
}

func TestAReloadChangesTheServerAndKeepsTheCalls(t *testing.T) {
	withSite(t, "web: agents=22,23", func(s *chainStage) {
		s.act("v1 call", "22 answer")
		s.reload(func(w *config.WebCall) {
			w.Server, _ = config.ParseSIPServer(s.all[0].proxy().String())
			w.User, w.Domain, w.Password, w.Register, w.MaxCalls = "25", domain, chainPassword, true, 2
		})
		time.Sleep(2 * time.Second)
		s.act("v2 call", "v3 call")
		if v := s.Listen(0)["23"]; !slices.Equal(v.Ringing, []string{"25 v2-1"}) || !s.page("v3").Visit().Over {
			s.t.Fatalf("23 %v, and the third visit is %+v", v, s.page("v3").Visit())
		}
		s.wantVisit("v1", chain.Person, "22")
		if s.act("22 hangup"); !s.page("v1").Visit().Over {
			s.t.Error("the first call has outlasted its agent")
		}
	})
}

func TestAMemberWithoutTheKeyHoldsNoVisitor(t *testing.T) {
	withSite(t, "21: mailbox\n60: members=22,23 overflow=mailbox:21\nweb: confirm agents=60", func(s *chainStage) {
		g, err := s.admin.AgentGroup(s.t.Context(), "default")
		g.CallsPerAgent = 5
		s.must(errors.Join(err, s.admin.PutAgentGroup(s.t.Context(), g, true)))
		s.act("v1 call", "22 answer")
		time.Sleep(12 * time.Second)
		s.wantVisit("v1", chain.Machine, "mailbox:21")
	})
}

func TestAVisitorOnHoldWaitsForTheTargetOfATransfer(t *testing.T) {
	withSite(t, "22: holds-first\nweb: agents=22", func(s *chainStage) {
		s.act("v1 call", "22 answer", "22 transfer 23")
		s.wantVisit("v1", chain.Nobody)
		s.act("22 resume", "22 resume") // this phone holds the line again when it learns the result
		s.wantVisit("v1", chain.Person, "22")
		if v := s.Listen(0)["23"]; len(v.Ringing) > 0 {
			s.t.Errorf("23 %v after the call was taken back", v)
		}
		s.act("22 transfer 23", "v1 hangup")
		s.wantCauses(api.MissedAbandoned)
	})
}

//test:long
func TestAPhoneRingsOnceAfterItsCallersProxyHasDied(t *testing.T) {
	withSite(t, "site: nodes=3\nweb: agents=22", func(s *chainStage) {
		s.act("v1 call")
		s.all[slices.IndexFunc(s.all, func(n *node) bool { return s.proxyAddress(n) == s.page("v1").Proxy() })].powerOff()
		time.Sleep(10 * time.Second)
		if v := s.Listen(0)["22"]; len(v.Ringing) != 1 {
			s.t.Fatalf("22 %v", v)
		}
		s.act("22 answer")
		s.wantVisit("v1", chain.Person, "22")
	})
}
