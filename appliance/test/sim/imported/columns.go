package imported

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"bellwether/appliance/lab/phone"
)

// column is one row of an export, and what must follow from it. By default the user registers from
// the LAN, shows the main number to a mobile and to 112, and causes no warning.
type column struct {
	headings, cells string // after those of the user and the secret
	warning         string // a part of it
	was             string // looser cells; the row has the same effect on a user whom these have added

	from        place // that may register
	refusedFrom place
	noAccount   bool
	mobile, sos string // what the provider sees, or the status
	mail        string
	also        func(o *office, user string, own, colleague *phone.Phone)
}

const (
	forbidden = "403"
	everybody = "0.0.0.0/0.0.0.0"
	withMail  = "voicemail_enable,voicemail_email,voicemail_options"
)

var columns = []column{
	// FreePBX
	{headings: "deny,permit,host,context,transport,media_encryption,encryption,concurrency_limit", cells: everybody + "," + everybody + `,dynamic,from-internal,"udp,tcp,tls",no,no,0`, from: outside},
	{headings: "outboundcid,emergency_cid", cells: "08001234567,+498912345678", was: "08001234567,", mobile: mobile + " as +498001234567", sos: "112 as +498912345678"},
	{headings: "outboundcid,emergency_cid", cells: "08001234567,reception", noAccount: true, warning: "emergency_cid is for emergency calls"},
	{headings: "emergency_cid", cells: "+0123456789", noAccount: true, warning: "cannot register until an import stores its emergency caller id"},
	{headings: "outboundcid", cells: "hidden", mobile: mobile + " as " + mainNumber + ", withheld"},
	{headings: "outboundcid", cells: `"""Desk"" <hidden>"`, mobile: mobile + " as " + mainNumber + ", withheld"},
	{headings: "deny,permit", cells: everybody + ",192.168.0.0/255.255.0.0&198.51.100.7/255.255.255.0", was: everybody + ",198.51.0.0/16&203.0.113.0/24", from: branch, refusedFrom: outside},
	{headings: "deny,permit", cells: "203.0.113.0/24," + everybody, noAccount: true, warning: "deny forbids addresses"},
	{headings: "deny,permit", cells: everybody + ",", noAccount: true, warning: "deny forbids addresses"},
	{headings: "deny,networks", cells: "203.0.113.0/24,private", was: ",any", refusedFrom: outside},
	{headings: "match", cells: "198.51.100.0/24", was: `""`, from: branch, refusedFrom: lan},
	{headings: "host", cells: "desk.example.org", noAccount: true, warning: "host is no list of addresses"},
	{headings: "context", cells: "lobby", was: "from-internal", mobile: forbidden, warning: "another dial plan"},
	{headings: "context,class", cells: "lobby,national"},
	{headings: "media_encryption,media_encryption_optimistic", cells: "sdes,no", noAccount: true, warning: "without SRTP"},
	{headings: "media_encryption,media_encryption_optimistic", cells: "sdes,yes"},
	{headings: "encryption", cells: "yes", noAccount: true, warning: "without SRTP"},
	{headings: "transport", cells: "0.0.0.0-tls", noAccount: true, warning: "without TLS"},
	{headings: "concurrency_limit", cells: "1", was: "3", also: limitedToOneCall},
	{headings: withMail, cells: "yes,ann@example.org,attach=no|saycid=no|delete=yes", was: "yes,ann@example.org,attach=yes|delete=yes", mail: "not mailed", warning: "without the recording"},
	{headings: withMail, cells: "yes,ann@example.org,attach=yes|saycid=no|delete=yes", mail: "only mailed to ann@example.org"},
	{headings: withMail, cells: "yes,ann@example.org,attach=yes|saycid=no|delete=no", mail: "mailed to ann@example.org"},
	{headings: "callwaiting_enable", cells: "DISABLED", also: busyInACall},
	{headings: "ringtimer,noanswer_dest", cells: `7,"from-did-direct,20,1"`, also: ringsSevenSeconds},
	{headings: "findmefollow_enabled,findmefollow_grplist,findmefollow_calendar_id", cells: "yes,01713920001#,weekends", warning: "times of a calendar", also: reached("200")},

	// FusionPBX
	{headings: "outbound_caller_id_number,emergency_caller_id_number", cells: "08001234567,089 12345678", was: "08001234567,", mobile: mobile + " as +498001234567", sos: "112 as +498912345678"},
	{headings: "cidr", cells: "198.51.100.0/24", was: "0.0.0.0/0", from: branch, refusedFrom: outside},
	{headings: "auth_acl", cells: "office", noAccount: true, warning: "an access list"},
	{headings: "toll_allow", cells: "emergency", was: "domestic", mobile: forbidden, warning: "does not allow domestic calls"},
	{headings: "toll_allow", cells: `"local,domestic"`, was: `"domestic,international"`, also: callsAbroad(forbidden)},
	{headings: "toll_allow", cells: `"domestic,international"`, also: callsAbroad(abroad + " as " + mainNumber)},
	{headings: "user_context", cells: "pbx.example.org"},
	{headings: "user_context", cells: "guests", was: "default", mobile: forbidden, warning: "another dial plan"},
	{headings: "nibble_account", cells: "17", was: `""`, mobile: forbidden, warning: "prepaid"},
	{headings: "extension_type", cells: "virtual", noAccount: true, warning: "forbids registering"},
	{headings: "limit_max", cells: "1", was: "0", also: limitedToOneCall},
	{headings: "do_not_disturb", cells: "true", also: reached("486")},
	{headings: "enabled", cells: "false", was: "true", noAccount: true, warning: "it is disabled"},

	// 3CX
	{headings: "DisableExternalCalls,AllowLanOnly,PinProtected,SRTPMode,Disabled", cells: "0,0,0,1,0", from: outside},
	{headings: "DisableExternalCalls", cells: "1", was: "0", mobile: forbidden},
	{headings: "AllowLanOnly", cells: "1", was: "0", refusedFrom: outside, warning: "only from private addresses"},
	{headings: "PinProtected", cells: "1", was: "0", mobile: forbidden, warning: "asks for a PIN"},
	{headings: "SRTPMode", cells: "2", noAccount: true, warning: "without SRTP"},
	{headings: "VMEnable,EmailAddress,VMEmailOptions", cells: "1,ann@example.org,1", was: "1,ann@example.org,2", mail: "not mailed", warning: "without the recording"},
	{headings: "VMEnable,EmailAddress,VMEmailOptions", cells: "1,ann@example.org,3", mail: "only mailed to ann@example.org"},
	{headings: "Disabled", cells: "1", was: "0", noAccount: true, warning: "it is disabled"},

	// Our own
	{headings: "class", cells: "intrenal", mobile: forbidden, warning: "is no class"},
	{headings: "networks", cells: "10.0.0.0/33", noAccount: true, warning: "networks is no list"},
}

func (c column) file(user, cells string) string {
	return fmt.Sprintf("extension,secret,%s\n%s,%s,%s\n", c.headings, user, password, cells)
}

// tightenColumn restricts an existing user, whom the earlier file then does not loosen again.
func (o *office) tightenColumn(c column, user string, colleague *phone.Phone) {
	name := c.headings + " = " + c.cells + " after " + c.was
	o.importFile(c.file(user, c.was))
	if warnings := fmt.Sprint(o.importFile(c.file(user, c.cells)).Warnings); !strings.Contains(warnings, user) {
		o.Errorf("%s: the warnings do not name %s: %s", name, user, warnings)
	}
	if !c.noAccount { // a row that says enabled gives the access back
		o.importFile(c.file(user, c.was))
	}
	o.checkColumn(name, c, user, colleague)
}

func (o *office) tryColumn(c column, user string, colleague *phone.Phone) {
	name := c.headings + " = " + c.cells
	result := o.importFile(c.file(user, c.cells))
	warnings := fmt.Sprint(result.Warnings)
	if c.warning == "" && len(result.Warnings) > 0 || !strings.Contains(warnings, c.warning) || c.warning != "" && !strings.Contains(warnings, user) {
		o.Errorf("%s: the warnings are %s, want %q for %s", name, warnings, c.warning, user)
	}
	o.checkColumn(name, c, user, colleague)
}

func (o *office) checkColumn(name string, c column, user string, colleague *phone.Phone) {
	if c.noAccount {
		if o.phone(user, lan).Register(o.Context()) == nil {
			o.Errorf("%s: the phone registers", name)
		}
		return
	}
	if c.refusedFrom != "" {
		o.wantRefused(name, user, o.phone(user, c.refusedFrom))
	}
	own := o.registered(user, cmp.Or(c.from, lan))
	o.want(name+": a call to a mobile", o.dial(own, mobile), cmp.Or(c.mobile, mobile+" as "+mainNumber))
	o.want(name+": a call to 112", o.dial(own, "112"), cmp.Or(c.sos, "112 as "+mainNumber))
	if c.mail != "" {
		o.want(name+": messages", o.mail(user), c.mail)
	}
	if c.also != nil {
		c.also(o, user, own, colleague)
	}
	o.must(own.Unregister(o.Context()))
}

func reached(status string) func(*office, string, *phone.Phone, *phone.Phone) {
	return func(o *office, user string, _, colleague *phone.Phone) {
		o.want("a call to "+user, o.dial(colleague, user), status)
	}
}

func callsAbroad(want string) func(*office, string, *phone.Phone, *phone.Phone) {
	return func(o *office, user string, own, _ *phone.Phone) {
		o.want("a call of "+user+" abroad", o.dial(own, abroad), want)
	}
}

func limitedToOneCall(o *office, user string, own, _ *phone.Phone) {
	o.during(own, mobile, func() { o.want("a second outside call of "+user, o.dial(own, mobile), forbidden) })
}

func busyInACall(o *office, user string, own, colleague *phone.Phone) {
	o.during(own, mobile, func() { o.want("a second call to "+user, o.dial(colleague, user), "486") })
}

func ringsSevenSeconds(o *office, user string, own, _ *phone.Phone) {
	o.importFile("extension,secret\n24," + password + "\n")
	o.must(own.Unregister(o.Context()))
	o.registered(user, lan, phone.NoAnswer)
	r, err := o.registered("24", lan).Call(o.Context(), "sip:"+user+"@"+o.Domain, phone.CallOptions{Hold: time.Second})
	if r.Status != 200 || r.Setup.Round(time.Second) != 7*time.Second {
		o.Errorf("a call to %s gets %d, %v after %v, want the colleague after 7 s", user, r.Status, err, r.Setup)
	}
}
