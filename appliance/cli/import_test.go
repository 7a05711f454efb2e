package cli

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

// failingMerge is a node whose imports fail after they have begun.
type failingMerge struct {
	*admintest.Source
	err error
}

func (s failingMerge) MergeSubscribers(_ context.Context, all []api.SubscriberUpdate, _ bool, progress func(api.MergeProgress)) (api.MergeResult, error) {
	progress(api.MergeProgress{Phase: api.MergeChecked, Done: len(all), Total: len(all)})
	return api.MergeResult{}, s.err
}

// importNode runs subscriber commands against an empty node of example.test.
func importNode(t *testing.T) (do func(stdin string, args ...string) result, stored *[]api.NewSubscriber) {
	stored = &[]api.NewSubscriber{}
	socket := node(t, &admintest.Source{State: api.Status{Domain: "example.test"}, Stored: func(s api.NewSubscriber) { *stored = append(*stored, s) }})
	return func(stdin string, args ...string) result {
		t.Helper()
		return run(t, Hooks{}, stdin, append(append([]string{"subscriber"}, args...), "--socket", socket)...)
	}, stored
}

func TestADryRunShowsWhatASecondImportChangesAndKeeps(t *testing.T) {
	do, stored := importNode(t)
	do("impi,impus,password,k,opc\nalice,alice +4930,old,"+testK+","+testOPc+"\ncarol,,same,,\n", "import", "-").is(t, "2 subscribers added, 0 updated\n", "", OK)

	const second = "Room;User;Password\n1;alice;secret\n2;bob@exmaple.test;pw\n3;carol;same\n"
	const summary = "1 subscriber added, 1 updated (1 password), 1 unchanged\n"
	const warnings = "-:1: warning: these columns are not used, and their values are not stored: Room\n" +
		"-:3: warning: sip:bob@exmaple.test is not in this cluster's domain example.test: no phone can register with it\n"
	do(second, "import", "-", "--dry-run").is(t, "line 2: update alice@example.test: new password; keeps SIM keys, identities\n"+
		"line 3: add bob@exmaple.test: sip:bob@exmaple.test\n"+summary+"This was a dry run: nothing was stored.\n", warnings, OK)
	if r := do(second, "import", "-", "-n", "--json"); r.err != "" || !strings.Contains(r.out, `"dry_run": true`) || !strings.Contains(r.out, `"cause": "foreign_domain"`) {
		t.Errorf("with --json: %+v", r)
	}
	if len(*stored) != 2 {
		t.Fatalf("the dry runs stored %v", (*stored)[2:])
	}

	do(second, "import", "-").is(t, summary, warnings, OK)
	if alice := (*stored)[2]; alice.HA1.MD5 != aliceMD5 || alice.AKA == nil || alice.AKA.K != testK || len(alice.Identities) != 2 {
		t.Errorf("stored %+v", alice)
	}
}

func TestAnExportHasNoFormulaAndImportsAgain(t *testing.T) {
	do, _ := importNode(t)
	do("impi,impus,password,realm\n+4930@example.test,,pw,\n=1+1@example.test,tel:+1 | !sip:a@example.test sip:b@example.test,pw,-x\n", "import", "-").
		is(t, "2 subscribers added, 0 updated\n", "", OK)
	export := do("", "export")
	export.is(t, "impi,impus,realm\n'+4930@example.test,sip:+4930@example.test,example.test\n"+
		"'=1+1@example.test,tel:+1 | !sip:a@example.test sip:b@example.test,'-x\n", "", OK)
	for _, file := range []string{export.out, do("", "export", "--json").out} {
		do(file, "import", "-").is(t, "0 subscribers added, 0 updated, 2 unchanged\n", "", OK)
	}
}

func manyUsers(n int) string {
	lines := []string{"username,password"}
	for i := range n {
		lines = append(lines, fmt.Sprintf("u%d,pw", i))
	}
	return strings.Join(lines, "\n")
}

func TestALargeImportShowsItsProgress(t *testing.T) {
	socket := node(t, failingMerge{cluster(), api.Errorf(api.NoLeader, "no leader")})
	r := run(t, Hooks{}, manyUsers(progressFrom), "subscriber", "import", "-", "--socket", socket)
	r.is(t, "", "checked 5000 of 5000 subscribers\nbellwether: -: nothing was imported: no leader\n", Failed)
}

func TestCallRecordsAsCSVKeepAPhonesTextAsText(t *testing.T) {
	src := cluster()
	src.Records = []api.CallRecord{
		{ID: "r2", CallID: "=1+1", From: "sip:a@example.test;=2", To: "tel:+4930", Half: "orig", Start: at(5), Answer: at(6), End: at(9),
			Duration: 3.25, Status: 200, Outcome: "answered", EndedBy: "callee", Reason: `@x,"y"`, Workers: []string{"s1", "s2"}, Epoch: 2,
			ICID: "i1", Parent: "r1", LegReason: "transfer", CalleeICID: "i2", AfterRinging: true},
		{ID: "r1", CallID: "c\x1b[2J", Start: at(0), End: at(2), Status: 486},
	}
	socket := node(t, src)
	run(t, Hooks{}, "", "cdr", "list", "--csv", "--socket", socket).is(t,
		"id,call_id,from,to,caller,callee,half,start,answer,end,duration,status,outcome,ended_by,reason,workers,epoch,codec,loss_percent,jitter_ms,mos,no_sound_from,trunk_in,trunk_out,emergency,dialled,trunk_in_from,trunk_in_to,trunk_out_from,trunk_out_to,answered_by,transfer,member,icid,parent,leg_reason,callee_icid,after_ringing\n"+
			`r2,'=1+1,sip:a@example.test;'=2,tel:+4930,,,orig,2026-11-30T12:00:05.000Z,2026-11-30T12:00:06.000Z,2026-11-30T12:00:09.000Z,3.250,200,answered,callee,"'@x,""y""",s1 s2,2,,,,,,,,false,,,,,,,false,false,i1,r1,transfer,i2,true`+"\n"+
			`r1,c\x1b[2J,,,,,,2026-11-30T12:00:00.000Z,,2026-11-30T12:00:02.000Z,0.000,486,,,,,0,,,,,,,,false,,,,,,,false,false,,,,,false`+"\n", "", OK)
	if r := run(t, Hooks{}, "", "cdr", "list", "--csv", "--json", "--socket", socket); r.code != Usage {
		t.Errorf("with --json: %+v", r)
	}
}

func TestWhateverAddAcceptsImportsAgainFromAnExport(t *testing.T) {
	for _, tt := range []struct{ name, args string }{
		{"a name looks like a rounded number", "1E+10@example.test"},
		{"a name looks like a comment", "#h@example.test sip:h@example.test"},
		{"a name begins with an apostrophe", "'#h@example.test sip:h@example.test"},
		{"a name has an apostrophe before a formula", "'=a@example.test"},
		{"a realm looks like a formula's error", "a@example.test --realm #N/A"},
		{"identities have separators in their user part", "a@example.test sip:a,+49@example.test !sip:a;+49;b@example.test sip:a,+49,b@example.test"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			do, _ := importNode(t)
			if r := do("pw", append([]string{"add", "--password-stdin"}, strings.Fields(tt.args)...)...); r.code != OK {
				t.Fatalf("add: %+v", r)
			}
			for _, file := range []string{do("", "export").out, do("", "export", "--json").out} {
				do(file, "import", "-").is(t, "0 subscribers added, 0 updated, 1 unchanged\n", "", OK)
			}
		})
	}
}
