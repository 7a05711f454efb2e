//go:build integration || soak

package phones

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/packaging/eventually"
)

// endCalls ends an outside call by its user, and an internal one by its Call-ID.
func (o *office) endCalls(t *testing.T, desk, colleague, mobile speaker) {
	cli := mediaSystem{flags: []string{"-c", o.server().ConfigFile()}}
	end := func(caller, callee speaker, args ...string) {
		var result api.HangUpResult
		if must(t, cli.command(t, &result, "", append([]string{"call", "hangup"}, args...)...)); len(result.Ended) != 1 {
			t.Fatalf("call hangup %s: %v", args, result)
		}
		caller.await(t, ended, caller.peer)
		callee.await(t, ended, callee.peer)
		eventually.NoError(t, timeout, func() error {
			var page api.CallRecordPage
			if err := cli.command(t, &page, "", "cdr", "list"); !slices.ContainsFunc(page.Records, func(r api.CallRecord) bool {
				return r.CallID == result.Ended[0] && r.EndedBy == "network" && strings.Contains(r.Reason, "operator")
			}) {
				return fmt.Errorf("no call record names the operator: %+v %v", page, err)
			}
			return nil
		})
	}
	desk, mobile = desk.with(mobileDialled), mobile.with("account")
	desk.calls(t, mobile)
	end(desk, mobile, "--user", desk.user)

	desk, colleague = desk.with(colleague.user), colleague.with(desk.user)
	desk.calls(t, colleague)
	list, err := o.server().Admin.Calls(t.Context(), api.CallQuery{Limit: 10})
	if must(t, err); len(list.Calls) != 1 {
		t.Fatalf("calls in progress: %+v", list)
	}
	end(desk, colleague, list.Calls[0].CallID)
	if _, err := o.server().Admin.HangUp(t.Context(), api.HangUp{CallID: list.Calls[0].CallID}); err == nil || !strings.Contains(err.Error(), "there is no call") {
		t.Errorf("ending the call again: %v", err)
	}
	var audit any
	if must(t, cli.command(t, &audit, "", "audit")); !strings.Contains(fmt.Sprint(audit), "call hangup --user") {
		t.Errorf("the audit log: %v", audit)
	}
}
