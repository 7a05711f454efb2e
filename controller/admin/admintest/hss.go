package admintest

import (
	"context"

	"bellwether/controller/api"
)

// HSSPeers returns one peer that is up and one that is down.
func (s *Source) HSSPeers(context.Context) (api.HSSPeers, error) {
	return api.HSSPeers{Host: "cscf.ims.test", Peers: []api.HSSPeer{
		{Host: "hss1.ims.test", Role: "hss", State: "up", Node: "n1", Address: "192.0.2.8:3868", Sent: 1200, Received: 3},
		{Host: "hss2.ims.test", Role: "hss", State: "down", Node: "n1", Error: "connection refused", Sent: 40, Unanswered: 2},
	}}, nil
}

// ProbeHSS answers as an HSS that knows only alice.
func (s *Source) ProbeHSS(_ context.Context, identity, _ string) (api.HSSProbe, error) {
	step := api.HSSProbeStep{Request: "UAR", Result: "5001 ERROR_USER_UNKNOWN", Host: "hss1.ims.test", MS: 1.5}
	if identity == "alice" {
		step.Result, step.OK, step.ServerName = "2002 SUBSEQUENT_REGISTRATION", true, "sip:cscf.ims.test"
	}
	return api.HSSProbe{Identity: "sip:" + identity + "@ims.test", Steps: []api.HSSProbeStep{step}}, nil
}

// ReplaceSIM accepts any two.
func (s *Source) ReplaceSIM(_ context.Context, r api.HSSReplacement) (api.DialPlanResult, error) {
	return api.DialPlanResult{Text: r.New + " replaces " + r.Old}, nil
}
