package backend

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service/adminquery"
)

var echoExtension = regexp.MustCompile(`^[\w*#+.-]{0,64}$`)

// CheckWebCalls is that of api.Client.
func (s *Backend) CheckWebCalls(ctx context.Context, check api.WebCheck) (_ []api.WebFinding, err error) {
	if !echoExtension.MatchString(check.Echo) {
		if check.Echo, err = agentURI(check.Echo); err != nil {
			return nil, api.Errorf(api.Invalid, "the echo test is neither an extension nor a SIP URI").Advise("write one such as *43 or sip:echo@pbx.example.org")
		}
	}
	if _, err := s.AgentGroup(ctx, check.Group); err != nil && check.Group != "" {
		return nil, err
	}
	proxies := slices.DeleteFunc(slices.Collect(s.cfg.Controller.State().Groups()), func(g state.Group) bool {
		return g.Kind != state.WebCall || check.Proxy != "" && g.Home != check.Proxy
	})
	if len(proxies) == 0 && check.Proxy != "" {
		return nil, api.Errorf(api.NotFound, "there is no web-call proxy %.64q", check.Proxy).Advise("see 'bellwether webcall status'")
	} else if len(proxies) == 0 {
		return nil, api.Errorf(api.NotFound, "the cluster has no webcall worker").Advise("add one with 'bellwether worker add w1 --kind webcall --node NODE'")
	}
	slices.SortFunc(proxies, func(a, b state.Group) int { return cmp.Compare(a.Home, b.Home) })
	q := api.WebCheckQuery{WebCheck: check, ID: rand.Text()}
	q.Caller = proxies[max(0, slices.IndexFunc(proxies, func(g state.Group) bool { return g.Serving == g.Home }))].Home
	if check.Echo != "" { // it may be any number
		s.Record(ctx, "webcall check", q.Caller, "echo "+check.Echo)
	}
	parts := make([][]api.WebFinding, len(proxies))
	var wg sync.WaitGroup
	for i, g := range proxies {
		wg.Go(func() {
			parts[i] = s.checkProxy(ctx, g, q)
			for k := range parts[i] {
				parts[i][k].Proxy = g.Home
			}
		})
	}
	wg.Wait()
	return slices.Concat(parts...), ctx.Err()
}

// checkProxy repeats the query until a proxy has its findings.
func (s *Backend) checkProxy(ctx context.Context, g state.Group, q api.WebCheckQuery) []api.WebFinding {
	for ctx.Err() == nil {
		if now, _ := s.cfg.Controller.State().Group(g.ID); now.Serving != g.Home && now.Serving != "" {
			return []api.WebFinding{{What: "proxy", Result: api.FindingWarning, Text: fmt.Sprintf("%s was not checked: %s serves in its place", g.Home, now.Serving),
				Do: "repeat the check when 'bellwether worker list' shows it active"}}
		}
		attempt, cancel := context.WithTimeout(ctx, 5*time.Second)
		findings, err := role.Ask(attempt, s.cfg.Hub.Role(g.ID), adminquery.CheckWebCalls, q)
		cancel()
		switch {
		case err != nil:
			return []api.WebFinding{{What: "proxy", Result: api.FindingFailed, Text: fmt.Sprintf("%s does not serve: %v", g.Home, err),
				Do: "see 'bellwether status' and the log of its node"}}
		case findings != nil:
			return findings
		}
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}
