package backend

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/vet"
)

func TestTheAPIAndTheStateAgreeOnAgentGroups(t *testing.T) {
	got, want := api.NewAgentGroup("sales", "sip:a@b"), api.AgentGroup(state.NewAgentGroup("sales", "sip:a@b"))
	if !reflect.DeepEqual(got, want) {
		t.Errorf("the defaults are %+v, want %+v", got, want)
	}
	if got, want := api.Strategies(), state.Strategies(); !slices.Equal(got, want) {
		t.Errorf("the strategies are %v, want %v", got, want)
	}
}

func TestAgentsAreSIPURIs(t *testing.T) {
	for _, tt := range []struct{ name, text, want, fault string }{
		{"a SIP URI stays", "sip:1001@pbx.example.org:5070;transport=tcp", "sip:1001@pbx.example.org:5070;transport=tcp", ""},
		{"the scheme is lowered", "SIPS:Ann@pbx.example.org", "sips:Ann@pbx.example.org", ""},
		{"the scheme is completed", "1001@pbx.example.org", "sip:1001@pbx.example.org", ""},
		{"a port is not a scheme", "1001@[2001:db8::1]:5070", "sip:1001@[2001:db8::1]:5070", ""},
		{"a phone needs no user", "sip:192.0.2.7", "sip:192.0.2.7", ""},
		{"a bare number has no host", "1001", "", "with a host; write a SIP URI, such as sip:1001@pbx.example.org"},
		{"a number is no host", "sip:1001", "", "with a host"},
		{"nothing is no agent", "", "", "with a host"},
		{"a tel URI has no host", "tel:+4930123", "", "with a host"},
		{"the host is missing", "1001@", "", "not a valid SIP URI"},
		{"a line break is refused", "sip:1001@pbx\r\nTo: x", "", "not a valid SIP URI"},
		{"headers are refused", "sip:1001@pbx?Authorization=hunter2", "", "has URI headers"},
		{"a password is refused", "sip:1001:hunter2@pbx", "", "has a password"},
		{"a password without a scheme is refused", "1001:hunter2@pbx", "", "has a password"},
		{"two agents are not one", "sip:1:hunter2@pbx,sip:2@pbx", "", "give each agent separately"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := agentURI(tt.text)
			if got != tt.want || (err == nil) != (tt.fault == "") {
				t.Fatalf("got %q, %v, want %q, %q", got, err, tt.want, tt.fault)
			}
			if err != nil && (!strings.Contains(err.Error(), tt.fault) || strings.Contains(err.Error(), "hunter2")) {
				t.Errorf("got %q, want %q and no password", err, tt.fault)
			}
		})
	}
}

func TestAnAgentIsOneHoweverWritten(t *testing.T) {
	_, _, err := checkAgentGroup(state.New(), api.NewAgentGroup("sales", "1001@pbx", "sip:1001@pbx"), vet.Rule{})
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != api.Invalid || !strings.Contains(e.Message, "listed twice") {
		t.Errorf("got %v, want invalid: listed twice", err)
	}
}
