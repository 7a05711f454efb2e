package provisioning_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// What phones and the provider see of each restriction is tested by appliance/test/sim/imported.

func TestAnExportWithDefaultValuesGivesNoWarning(t *testing.T) {
	for vendor, columns := range map[string]string{
		"FreePBX": "extension=21 password= name=Ann voicemail=novm ringtimer=0 noanswer= recording= outboundcid= sipname= noanswer_dest= mohclass=default " +
			"id=21 tech=pjsip dial=PJSIP/21 devicetype=fixed user=21 description=Ann emergency_cid= cwtone=disabled recording_in_external=dontcare " +
			"recording_ondemand=disabled recording_priority=10 answermode=disabled intercom=enabled cid_masquerade=21 concurrency_limit= callerid=Ann " +
			"context=from-internal deny=0.0.0.0/0.0.0.0 permit=0.0.0.0/0.0.0.0 host=dynamic dtmfmode=rfc4733 encryption=no mailbox=21@device match= " +
			"max_contacts=1 media_encryption=no media_encryption_optimistic=no namedcallgroup= namedpickupgroup= qualifyfreq=60 secret=hush transport= " +
			"findmefollow_strategy=ringallv2-prim findmefollow_grplist=21 findmefollow_needsconf= findmefollow_enabled= disable_star_voicemail=yes",
		"FusionPBX": "extension_uuid=a1 extension=21 number_alias= password=hush accountcode=pbx.example.org effective_caller_id_name=Ann " +
			"effective_caller_id_number=21 directory_visible=true limit_destination=!USER_BUSY user_context=pbx.example.org toll_allow= " +
			"call_screen_enabled=false user_record= auth_acl= cidr= forward_all_enabled=false enabled=true",
		"3CX": "Number=21 FirstName=Ann AuthPassword=hush Role=users Department=DEFAULT VMEnable=0 VMNoPin=0 RecordCalls=0 Disabled=0 HideFWrules=0 " +
			"DisableExternalCalls=0 HideInPhonebook=0 CallScreening=0 PinProtected=0 PinTimeout=60 AllowLanOnly=0 SRTPMode=0 MS365SignInDisabled=1",
	} {
		var headings, cells []string
		for column := range strings.FieldsSeq(columns) {
			heading, cell, _ := strings.Cut(column, "=")
			headings, cells = append(headings, heading), append(cells, cell)
		}
		if got := wantPerson(t, strings.Join(headings, ","), strings.Join(cells, ","), "Ann", api.UserDetails{}); got != "[]" {
			t.Errorf("%s: warnings %s", vendor, got)
		}
	}
}

func TestOneWarningNamesTheUsersOfARestriction(t *testing.T) {
	file, err := read("Number,AuthPassword,PinProtected,Shoe size,Hat size\n21,hush,1,38,\n22,hush,0,,\n23,hush,#REF!,,\n")
	check(t, err)
	const want = "[these columns are not used, and their values are not stored: Shoe size the column PinProtected asks for a PIN before outside calls, " +
		"which has no setting here; these users get the class internal, unless the file has a column class: 21, 23]"
	if got := fmt.Sprint(file.Warnings); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAnEmptyCellRestrictsWhereOtherRowsHaveARight(t *testing.T) {
	file, err := read("extension,secret,toll_allow,callwaiting_enable\n21,hush,,\n22,hush,domestic,ENABLED\n")
	check(t, err)
	if d := file.Updates[0].Details; d.Caller.Class != state.ClassInternal || !*d.Services.NoCallWaiting {
		t.Errorf("21 has %+v and %+v", d.Caller, d.Services)
	}
}

func TestAMailboxWhosePINDoesNotFitIsLocked(t *testing.T) {
	for _, pin := range []string{"815", "hush", "4.9301E+11"} {
		got := wantPerson(t, "ext,password,mailbox,pin", "21,hush,yes,"+pin, "", api.UserDetails{Mailbox: &api.MailboxChange{LockPIN: true}})
		if !strings.Contains(got, "opens only once") {
			t.Errorf("%s: warnings %s", pin, got)
		}
	}
}

func TestNobodyPicksUpCallsThatWereInAnotherGroup(t *testing.T) {
	wantPerson(t, "ext,secret,namedcallgroup,namedpickupgroup", "21,hush,board,sales", "", api.UserDetails{})
	wantPerson(t, "ext,secret,namedcallgroup,namedpickupgroup", `21,hush,"board,sales",sales`, "", api.UserDetails{Services: &api.ServicesChange{PickupGroup: new("sales")}})
}

func TestARowWithoutUserAndSecretIsSkipped(t *testing.T) {
	file := wantUpdates(t, "extension,password,secret,voicemail_enable\n21,,hush,\n,,,yes\n,4711,,yes\n", withPassword("21", "hush"))
	for _, line := range []int{3, 4} {
		want := api.ImportWarning{Cause: "skipped_row", Line: line, Text: "skipped: it has neither a user nor a phone's secret"}
		if len(file.Warnings) < line-2 || file.Warnings[line-3] != want {
			t.Errorf("line %d: warnings %+v", line, file.Warnings)
		}
	}
}

// FuzzPermit checks that a row whose column permit is set is skipped, or gets networks that a node stores.
func FuzzPermit(f *testing.F) {
	for _, seed := range []string{"10.0.0.1/255.0.0.0&192.0.2.7", "2001:db8::/32;::1", "10.0.0.0/255.0.255.0", "fe80::1%eth0", "::ffff:10.0.0.0/104", "any"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, cell string) {
		file, err := read("extension,secret,permit\n21,hush,\"" + strings.ReplaceAll(cell, `"`, `""`) + "\"\n")
		if err != nil || len(file.Updates) == 0 || file.Updates[0].Details.Caller == nil {
			return
		}
		networks, err := api.ParseNetworks(file.Updates[0].Details.Caller.Networks)
		check(t, err)
		for _, network := range networks {
			if !state.Networks(strings.Join(networks, ",")).Contains(netip.MustParsePrefix(network).Addr()) {
				t.Errorf("%v lacks %s", networks, network)
			}
		}
	})
}
