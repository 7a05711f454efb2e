package provisioning_test

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
)

// outcome says what becomes of the one subscriber of a file.
func outcome(t *testing.T, text string) string {
	t.Helper()
	f, err := read(text)
	check(t, err)
	warnings := fmt.Sprint(f.Warnings)
	switch {
	case len(f.Updates) == 1 && f.Updates[0].Disabled && strings.Contains(warnings, "its access ends"):
		return "disabled"
	case len(f.Updates) == 0 && strings.Contains(warnings, "@"+home+" is skipped"):
		return "skipped"
	case len(f.Updates) == 1 && strings.Contains(warnings, "is imported as a working account"):
		return "in doubt"
	case len(f.Updates) == 1:
		return "imported"
	}
	return fmt.Sprint(f)
}

func TestADisabledAccountIsSkippedAndNamed(t *testing.T) {
	for _, tt := range []struct{ headings, values, want string }{
		{"enabled,Active,is_active,Extension Enabled,AKTIV", "true,TRUE,t,Yes,1,1.0,x,WAHR,active", "imported"},
		{"enabled,Active,is_active,Extension Enabled,AKTIV", "false,f,No,0,0.0,'0,FALSCH,disabled", "disabled"},
		{"enabled,Active,is_active,Extension Enabled,AKTIV", "maybe,2,-1,#N/A", "skipped"},
		{"enabled,Active", ",NULL", "in doubt"},
		{"disabled,Suspended,account_locked,subscriber_status", ",0,false,no,SERVICE_GRANTED", "imported"},
		{"disabled,Suspended,account_locked,subscriber_status", "1,true,x,OPERATOR_DETERMINED_BARRING", "disabled"},
		{"disabled,Suspended,account_locked,subscriber_status", "maybe", "skipped"},
		{"Status,account status", ",Active,enabled,1", "imported"},
		{"Status,account status", "Inactive,Not active,SUSPENDED", "disabled"},
		{"Status,account status", "0,off", "skipped"},
		{"State,account state", "Disabled,suspended", "disabled"},
		{"State", ",Active,CA,NO", "imported"},
		{"Status", "Offline", "in doubt"},
		{"voicemail_enabled,Enabled (voicemail),forward_all_enabled,state", "false", "imported"},
	} {
		for heading := range strings.SplitSeq(tt.headings, ",") {
			for value := range strings.SplitSeq(tt.values, ",") {
				if got := outcome(t, "extension,password,"+heading+"\n21,first-secret,"+value+"\n"); got != tt.want {
					t.Errorf("%s %q: %s, want %s", heading, value, got, tt.want)
				}
			}
		}
	}
	for status, want := range map[string]string{"0": "imported", "null": "imported", "1": "disabled", `{"$numberInt":"0"}`: "imported", `{"$numberInt":"1"}`: "disabled"} {
		if got := outcome(t, fmt.Sprintf(`{"imsi":%q,"security":{"k":%q,"opc":%q},"subscriber_status":%s}`, imsi, k, opc, status)); got != want {
			t.Errorf("Open5GS's status %s: %s, want %s", status, got, want)
		}
	}
}

func TestSkippedRowsRefuseNoFileAndAreAllNamed(t *testing.T) {
	text := "extension,password,enabled,status\n21,first-secret,yes,active\n21,#N/A,yes,deleted\n"
	want := []api.SubscriberUpdate{withPassword("21", "first-secret")}
	for n := 30; n < 40; n++ {
		want = append(want, api.SubscriberUpdate{IMPI: fmt.Sprint(n, "@", home), Disabled: true})
		text += fmt.Sprint(n, ",,no,active\n")
	}
	f := wantUpdates(t, text, want...)
	if last := f.Warnings[len(f.Warnings)-1].Text; len(f.Warnings) != 11 || !strings.HasPrefix(last, "39@") || !strings.Contains(last, "its access ends") {
		t.Errorf("got %v, want a warning for each of 11 rows", f.Warnings)
	}
}

func TestAPINIsNeverThePassword(t *testing.T) {
	phones := []api.SubscriberUpdate{withPassword("21", "first-secret")}
	withPIN := []api.SubscriberUpdate{phones[0]}
	withPIN[0].Details.Mailbox = &api.MailboxChange{PIN: "1234"}
	for text, want := range map[string][]api.SubscriberUpdate{
		"ext,password,phone_password\n21,4711,first-secret\n":               phones,
		"ext,phone_password,password\n21,first-secret,a-login\n":            phones,
		"ext,password,secret,voicemail_vmpwd\n21,4711,first-secret,1234\n":  withPIN,
		"ext,AuthPassword,VMPIN,pass\n21,first-secret,1234,4711\n":          withPIN,
		"ext,Password (voicemail),Password (SIP)\n21,4711,first-secret\n":   phones,
		"ext,Password (PIN),Password\n21,4711,first-secret\n":               phones,
		"ext,phone password,secret\n21,another,first-secret\n":              phones,
		"ext,password,secret\n21,first-secret,\n":                           phones,
		"ext,password,phone_password\n21,4711,first-secret\n22,a-login,\n":  phones,
		"ext,password,phone_password\n21,4711,first-secret\n22,4712,NULL\n": phones,
		"ext,password,phone_password\n21,4711,\n":                           {},
		"ext,Password (voicemail)\n21,4711\n":                               {},
		"ext,password\n21,4711\n":                                           {withPassword("21", "4711")},
	} {
		t.Run(text, func(t *testing.T) { wantUpdates(t, text, want...) })
	}
}
