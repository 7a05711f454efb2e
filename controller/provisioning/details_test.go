package provisioning_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
)

// wantPerson reads one row of user 21, given as headings and cells, and returns the warnings.
func wantPerson(t *testing.T, headings, cells, name string, details api.UserDetails) string {
	t.Helper()
	want := withPassword("21", "hush")
	want.Name, want.Details = name, details
	warnings := fmt.Sprint(wantUpdates(t, headings+"\n"+cells+"\n", want).Warnings)
	if strings.Contains(warnings, "hush") {
		t.Errorf("a secret is repeated: %s", warnings)
	}
	return warnings
}

func TestTheWholePersonIsRead(t *testing.T) {
	box := &api.MailboxChange{PIN: "0815", Email: []string{"ann@example.org"}}
	for _, tt := range []struct {
		name, headings, cells, warning string
		want                           api.UserDetails
	}{
		{
			"our own columns", "extension,password,Name,E-Mail,Mailbox,PIN,Caller ID,Class,Number,forward,forward_busy,forward_no_answer,forward_unreachable,also_ring,Pickup group",
			"21,hush,Ann Lee,ann@example.org,x,'0815,'+4930555021,National,030 555021; +4930555121,off,mailbox,22,mailbox:60,0170 1234567,Front desk", "[]",
			api.UserDetails{
				Mailbox: box, Caller: &api.CallerChange{CallerID: "+4930555021", Class: "national"}, PublicNumbers: []string{"030 555021", "+4930555121"},
				Services: &api.ServicesChange{
					Forward: new("off"), ForwardBusy: new("mailbox"), ForwardNoAnswer: new("22"), ForwardUnreachable: new("mailbox:60"),
					AlsoRing: new("0170 1234567"), PickupGroup: new("Front-desk"),
				},
			},
		},
		{
			"FreePBX", "extension,password,name,voicemail,outboundcid,noanswer_dest,busy_dest,chanunavail_dest,tech,user,callerid,mailbox,namedpickupgroup,secret," +
				"findmefollow_grplist,findmefollow_pre_ring,findmefollow_enabled,voicemail_enable,voicemail_vmpwd,voicemail_email",
			`21,,"Ann Lee",default,"""Acme <1>"" <030555021>","from-did-direct,22,1","ext-local,vmb21,1","ext-group,60,1",pjsip,21,"Ann Lee <21>",21@device,sales,hush,` +
				"21-01701234567#,0,yes,yes,0815,ann@example.org", "[]",
			api.UserDetails{Mailbox: box, Caller: &api.CallerChange{CallerID: "030555021"}, Services: &api.ServicesChange{
				ForwardNoAnswer: new("22"), ForwardBusy: new("mailbox:21"), ForwardUnreachable: new("60"), AlsoRing: new("01701234567"), PickupGroup: new("sales"),
			}},
		},
		{
			"FreePBX without a mailbox", "extension,name,voicemail,mailbox,secret,outboundcid,findmefollow_grplist,findmefollow_enabled", "21,Ann Lee,novm,21@device,hush,21,21,",
			"[]", api.UserDetails{},
		},
		{
			"a list of Follow Me without the user", "extension,name,secret,findmefollow_grplist,findmefollow_enabled", "21,Ann Lee,hush,22,yes", "[]",
			api.UserDetails{Services: &api.ServicesChange{Forward: new("22")}},
		},
		{
			"FusionPBX", "extension,password,effective_caller_id_name,outbound_caller_id_number,directory_first_name,directory_last_name,call_group," +
				"forward_all_destination,forward_all_enabled,forward_busy_destination,forward_busy_enabled,enabled",
			"21,hush,,2125550121,Ann,Lee,sales,23,false,22,true,true", "[the column forward_all_destination of 21@" + home + " is not stored: the forwarding is switched off]",
			api.UserDetails{Caller: &api.CallerChange{CallerID: "2125550121"}, Services: &api.ServicesChange{ForwardBusy: new("22"), PickupGroup: new("sales")}},
		},
		{
			"3CX", "Number,FirstName,LastName,EmailAddress,AuthID,AuthPassword,EnableVoicemail,VMNoPin,PIN,VMEmailOptions,DID,Disabled",
			"21,Ann,Lee,ann@example.org,k3Xp9,hush,1,0,0815,2,+4930555021,0", "AuthID; the phones must authenticate with Number",
			api.UserDetails{Mailbox: box, PublicNumbers: []string{"+4930555021"}},
		},
		{
			"3CX, which mails no message", "Number,FirstName,LastName,EmailAddress,password,VMEnable,VMEmailOptions", "21,Ann,Lee,ann@example.org,hush,1,0", "[]",
			api.UserDetails{Mailbox: &api.MailboxChange{}},
		},
		{"an address alone makes no mailbox", "number,password,name,email", "21,hush,Ann Lee,ann@example.org", "add a column mailbox", api.UserDetails{}},
		{"no means no, also with a PIN", "ext,password,name,mailbox,pin", "21,hush,Ann Lee,no,0815", "[]", api.UserDetails{}},
		{
			"a PIN alone makes one", "ext,password,name,pin,email", `21,hush,Ann Lee,0815,"Ann <a@example.org>; b@example.org"`, "[]",
			api.UserDetails{Mailbox: &api.MailboxChange{PIN: "0815", Email: []string{"a@example.org", "b@example.org"}}},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := wantPerson(t, tt.headings, tt.cells, "Ann Lee", tt.want); !strings.Contains(got, tt.warning) {
				t.Errorf("warnings %s, want %s", got, tt.warning)
			}
		})
	}
}

func TestADetailThatDoesNotFitIsLeftOutWithAWarning(t *testing.T) {
	for _, tt := range []struct{ heading, cell, want string }{
		{"pin", "21", "4 to 12 digits"},
		{"email", "hush", "not an e-mail address"},
		{"caller_id", "4.9301E+11", "rounded"},
		{"caller_id", "reception", "not a telephone number"},
		{"caller_id", "30555021.0", "decimal point"},
		{"number", "22", "as short as an extension"},
		{"ring", "500", "1 to 170 seconds"},
		{"dnd", "perhaps", "neither on nor off"},
		{"forward", "#REF!", "error mark"},
		{"forward", "ask Ben", "not a target"},
		{"busy_dest", `"ivr-1,s,1"`, "of FreePBX's destinations"},
		{"findmefollow_grplist", "21-22-23", "2 other numbers"},
		{"pickup_group", "R&D", "32 letters"},
		{"name", strings.Repeat("hush", 250), "1000 characters; write at most 64"},
		{"name", "\xc8\xe2\xe0\xed", "neither UTF-8 nor Windows-1252"},
		{"name", "\"Ann\n22,hush,yes,Ben\"", "enclose other rows"},
	} {
		t.Run(tt.heading+" "+tt.want, func(t *testing.T) {
			got := wantPerson(t, "ext,password,mailbox,"+tt.heading, "21,hush,yes,"+tt.cell, "", api.UserDetails{Mailbox: &api.MailboxChange{}})
			if !strings.Contains(got, "the column "+tt.heading+" of 21@") || !strings.Contains(got, tt.want) {
				t.Errorf("warnings %s", got)
			}
		})
	}
}

func TestANameIsOneLineOfText(t *testing.T) {
	for cell, want := range map[string]string{
		`"Ann ""Boss"" O'Lee, Jr."`: `Ann "Boss" O'Lee, Jr.`,
		"\"Front\r\n\tdesk\"":       "Front desk",
		"=1+1":                      "=1+1",
		"\u202eAnn\x1b Lee\u200b":   "Ann Lee",
		"M\xfcller":                 "Müller",
		"Null":                      "Null",
		"NULL":                      "",
	} {
		wantPerson(t, "ext,password,name", "21,hush,"+cell, want, api.UserDetails{})
	}
}

func TestAnExportedNameReadsBackTheSame(t *testing.T) {
	for _, name := range []string{"=1+1", `="x"`, "'=x", "+49 desk", "#N/A", "@a; -b", `a "b", c`, "1E+10", "'007", "山田\u3000太郎", "علی\u200cرضا", "Zoe\u0308  Li"} {
		var text strings.Builder
		w := sheet.NewWriter(&text)
		check(t, w.Write("21", "hush", name))
		check(t, w.Flush())
		wantPerson(t, "ext,password,name", text.String(), name, api.UserDetails{})
	}
	file, err := read(`{"impi":"21@b.test","name":"None","details":{"mailbox":"yes","forward":"22"}}`)
	check(t, err)
	want := api.UserDetails{Mailbox: &api.MailboxChange{}, Services: &api.ServicesChange{Forward: new("22")}}
	if u := file.Updates[0]; u.Name != "None" || !cmp.Equal(u.Details, want) {
		t.Errorf("JSON gives %+v", u)
	}
}

func TestNamesAloneUpdateSubscribers(t *testing.T) {
	var want api.SubscriberUpdate
	want.IMPI, want.Name = "21@"+home, "Ann"
	wantUpdates(t, "Phones\nNumber;Name\n21;Ann\n", want)
}

func TestThePINOfASIMMakesNoMailbox(t *testing.T) {
	wantUpdates(t, "imsi,pin,ki,opc\n"+imsi+",1234,"+k+","+opc, withSIM(""))
}

func TestAVirtualExtensionIsSkipped(t *testing.T) {
	file := wantUpdates(t, "extension,tech,secret\n21,pjsip,hush\n22,virtual,\n", withPassword("21", "hush"))
	if got := fmt.Sprint(file.Warnings); !strings.Contains(got, "22@"+home+" is skipped: it is a virtual extension") {
		t.Errorf("warnings %s", got)
	}
}
