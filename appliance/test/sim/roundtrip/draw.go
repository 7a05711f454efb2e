package roundtrip

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/cscf/hss/digest"
	"bellwether/media/codec/wav"
	"bellwether/media/mediaserver/ivr/ivrtest"
)

// values has some for each field of the requests by which commands change a system. A field
// without any is set by the code below, or is no part of a configuration. One that is absent fails the test.
var values = map[string][]any{
	"TrunkChange.Settings": nil, "TrunkChange.Replace": nil, "TrunkChange.ClientKey": nil,
	"TrunkChange.Password": {"a trunk's password"}, "TrunkChange.ClientCert": {certificate + key},
	"TrunkSettings.Name": nil, "TrunkSettings.Server": {"198.51.100.7", "198.51.100.8:5070", "[2001:db8::7]:5062"},
	"TrunkSettings.Proxy": {"198.51.100.9"}, "TrunkSettings.Transport": {"udp", "tcp", "tls"},
	"TrunkSettings.User": {"007", "+4930555"}, "TrunkSettings.AuthUser": {"a@b", "NO"}, "TrunkSettings.Register": {true},
	"TrunkSettings.ExpiresSeconds": {600}, "TrunkSettings.ProbeSeconds": {0, 3600}, "TrunkSettings.Sources": {[]string{"203.0.113.0/24", "2001:db8:1::1"}},
	"TrunkSettings.MaxCalls": {4}, "TrunkSettings.Class": {"internal"}, "TrunkSettings.Number": {"+49305550100"},
	"TrunkSettings.Format": {"digits", "national"}, "TrunkSettings.From": {"number"}, "TrunkSettings.CA": {certificate},
	"TrunkSettings.Relay": {"nat", "never"}, "TrunkSettings.SRTP": {true}, "TrunkSettings.RequireSRTP": {true},
	"TrunkSettings.CallerIDHeader": {"remote-party-id"}, "TrunkSettings.CalledHeader": {"To"}, "TrunkSettings.AllowRefer": {true},
	"TrunkSettings.SpreadMedia": {clusterOnly{true}}, "TrunkSettings.PN": nil, "TrunkSettings.Share": {ringOnly{true}}, "TrunkSettings.ShareEmergency": {ringOnly{true}},

	"NewSubscriber.IMPI": nil, "NewSubscriber.HA1": nil, "NewSubscriber.ShortHA1": nil, "NewSubscriber.Identities": nil,
	"NewSubscriber.Keep": nil, "NewSubscriber.NoName": nil, "NewSubscriber.Was": nil, "NewSubscriber.Line": nil,
	"NewSubscriber.Name": names, "NewSubscriber.Realm": {clusterOnly{"other.example"}},
	"NewSubscriber.AKA": {clusterOnly{api.AKA{K: strings.Repeat("1", 32), OPc: strings.Repeat("2", 32), AMF: "8000"}}, clusterOnly{api.AKA{K: strings.Repeat("3", 32), OPc: strings.Repeat("4", 32), AMF: "0090"}}},

	"CallerChange.User": nil, "CallerChange.Class": {"international", "premium", "internal"}, "CallerChange.CallerID": {"+49305550199"},
	"CallerChange.MaxCalls": {"2", "unlimited"}, "CallerChange.MaxMinutes": {"90", "unlimited"},
	"CallerChange.EmergencyCallerID": {"+49895550177"}, "CallerChange.Networks": {"private", "192.0.2.7, 2001:db8::/32"},

	"ServicesChange.User": nil, "ServicesChange.Unblock": nil, "ServicesChange.Forward": targets, "ServicesChange.ForwardBusy": targets,
	"ServicesChange.ForwardNoAnswer": targets, "ServicesChange.ForwardUnreachable": targets, "ServicesChange.AlsoRing": targets,
	"ServicesChange.RingSeconds": {15}, "ServicesChange.DoNotDisturb": {true}, "ServicesChange.Withhold": {true}, "ServicesChange.BlockAnonymous": {true},
	"ServicesChange.NoCallWaiting": {true}, "ServicesChange.PickupGroup": {"Office", "1"}, "ServicesChange.Block": {[]string{"+49900*", "+441234567890"}, []string{"22"}},

	"MailboxChange.StockGreeting": nil, "MailboxChange.Restore": nil, "MailboxChange.NoPIN": nil, "MailboxChange.LockPIN": nil,
	"MailboxChange.PIN": {"5821"}, "MailboxChange.RingSeconds": {7}, "MailboxChange.MaxMessages": {50}, "MailboxChange.RetentionDays": {90},
	"MailboxChange.Greeting": {tone(500), tone(700)}, "MailboxChange.Email": {[]string{"b@example.org", "a@example.org"}, []string{"o'neil@example.org"}},
	"MailboxChange.EmailOnly": {true}, "MailboxChange.Members": {[]string{"22", "21"}, []string{"007"}},

	"VoicemailSettingsChange.Operator": {"21", "60"}, "VoicemailSettingsChange.Language": {"fr"}, "VoicemailSettingsChange.SMTPServer": nil,
	"VoicemailSettingsChange.SMTPFrom": nil, "VoicemailSettingsChange.SMTPPassword": nil, "VoicemailSettingsChange.SMTPTLS": {"implicit"},
	"VoicemailSettingsChange.SMTPUser": {"pbx"}, "VoicemailSettingsChange.SMTPCA": {certificate},

	"RingGroupChange.Number": nil, "RingGroupChange.Name": names, "RingGroupChange.Strategy": {"linear"}, "RingGroupChange.RingSeconds": {10},
	"RingGroupChange.Overflow": targets, "RingGroupChange.Members": {[]string{"22", "21"}, []string{"007", "+491712345678"}, []string{"61", "21"}, []string{"50"}},
	"RoomChange.Number": nil, "RoomChange.Name": names, "RoomChange.PIN": {"0815"},
	"AttendantChange.Menu": nil, "AttendantChange.Files": nil,
	"AttendantChange.Restoring": nil, "VoicemailSettingsChange.Restoring": nil, "PNSettings.Restoring": nil,
	"HoursChange.Number": nil, "HoursChange.Timezone": {"Europe/Berlin"}, "HoursChange.Closed": targets, "HoursChange.ClosedDays": {"12-24..12-26, 2030-08-01"},
	"HoursChange.Hours": {"mon-fri 09:00-17:00; sat 10:00-12:00"}, "HoursChange.NightBy": {[]string{"anybody"}, []string{"nobody"}, []string{"callees", "21"}},
	"NightSwitch.Number": nil, "NightSwitch.On": {true},

	"Route.Match": nil, "Route.Line": nil, "Route.Incoming": nil, "Route.FromTrunk": nil, "Route.Trunk": nil, "Route.Users": nil, "Route.Voicemail": nil,
	"Route.Subscribers": nil, "Route.Block": nil, "Route.Priority": {0, 5, 20}, "Route.Weight": {3}, "Route.RingSeconds": {12}, "Route.Strip": {2},
	"Route.Prepend": {"00"}, "Route.Class": {"national"},

	"PNSettings.Name": nil, "PNSettings.Site": {"north", "south"}, "PNSettings.AreaCode": {"089"}, "PNSettings.EmergencyCallerID": {"+49895550100"},

	"AgentGroup.Name": nil, "AgentGroup.Agents": {[]string{"1001@pbx.example.org", "sips:2@pbx.example.org:5061"}, []string{"sip:21@DOMAIN"}},
	"AgentGroup.Strategy": {"linear", "ring-all"}, "AgentGroup.Presence": {true}, "AgentGroup.Direct": {true}, "AgentGroup.CallsPerAgent": {2},
	"AgentGroup.RingSeconds": {30}, "AgentGroup.WrapUpSeconds": {0, 9}, "AgentGroup.MaxQueue": {0, 5}, "AgentGroup.WaitSeconds": {120},
	"AgentGroup.Voicemail": {"1000@pbx.example.org"}, "AgentGroup.Hours": {"mon-fri 09:00-17:00"}, "AgentGroup.Timezone": {"Europe/Berlin"},
	"AgentGroup.ClosedDays": {"12-25"}, "AgentGroup.Confirm": {true}, "AgentGroup.AllKeys": {true}, "AgentGroup.Email": {[]string{"sales@example.org"}},

	"NewIFC.Owner": nil, "NewIFC.UseSet": nil, "NewIFC.IFCAction": nil, "NewIFC.Replace": nil, "NewIFC.Trust": {true}, "NewIFC.Priority": {5, 70},
	"NewIFC.Methods": {"INVITE", "REGISTER,MESSAGE", "not SUBSCRIBE,PUBLISH"}, "NewIFC.Cases": {"orig", "not term-unregistered"}, "NewIFC.Registrations": {"initial"},
	"NewIFC.URIs": {[]string{`^sip:\d{2,3}@`}}, "NewIFC.Headers": {[]string{"not Privacy: id", "Subject"}}, "NewIFC.SDP": {[]string{"m=video"}},
	"IFCAction.Server": {"sip:198.51.100.20", "198.51.100.21:5070;transport=tcp"}, "IFCAction.DefaultHandling": {"terminate"}, "IFCAction.While": {"registered"},
	"IFCAction.ServiceInfo": {"a <b> & c"}, "IFCAction.IncludeRegisterRequest": {true}, "IFCAction.IncludeRegisterResponse": {true},
}

var (
	names   = []any{"Anna Berg", "NO", "null", "007", `"Q" #1, {x}: y`, "Ærø 株式会社", "09:00", "- a", "1e3"}
	targets = []any{"21", "22", "007", "50", "60", "61", "70", "mailbox:21", "mailbox:60", "+491712345678"}
)

// A value that only one kind of system takes.
type (
	clusterOnly struct{ any }
	ringOnly    struct{ any }
)

var settings = map[string][]string{
	"dial.area_code": {"030"}, "dial.class": {"international"}, "dial.emergency_numbers": {"19222,116117"}, "dial.max_calls": {"3"}, "media.dscp": {"0"},
	"media.relay": {"always"}, "ha.giveback": {"manual"}, "ha.wait_for_all": {"off"}, "ipsec.mode": {"null"}, "alarms.syslog": {"udp://198.51.100.1:514"},
	api.WebhookSetting: {webhook},
}

const webhook = "https://198.51.100.1/a-secret-path"

const menu = `# a comment
timezone: Europe/Berlin
hours: {mon-fri: "09:00-17:00"}
menus:
  main:
    prompt: sounds/welcome.wav
    extensions: 2x
    keys: {1: transfer 21, "*": repeat, 0: menu closed}
    on_timeout: transfer %s
  closed: {keys: {9: hangup}}
`

// profile has what the flags of ifc add cannot say.
const profile = `<ServiceProfile><InitialFilterCriteria><Priority>3</Priority><TriggerPoint><ConditionTypeCNF>0</ConditionTypeCNF>
<SPT><Group>0</Group><Method>INVITE</Method></SPT><SPT><Group>1</Group><SessionCase>1</SessionCase></SPT></TriggerPoint>
<ApplicationServer><ServerName>sip:198.51.100.22</ServerName></ApplicationServer></InitialFilterCriteria></ServiceProfile>`

func tone(hz float64) []byte { return wav.Encode(ivrtest.Tone(hz, 200*time.Millisecond)) }

// drawer makes random changes, as an operator's commands would. Many are refused.
type drawer struct {
	system
	random   *rand.Rand
	drawn    []string        // the fields of the next change
	accepted map[string]bool // the fields of all changes that were stored
}

func (d *drawer) chance(percent int) bool { return d.random.IntN(100) < percent }

func pick[T any](d *drawer, all ...T) T { return all[d.random.IntN(len(all))] }

// fill gives some fields of a request a value, and those that it needs always.
func fill[T any](d *drawer, request T, needs ...string) T {
	v := reflect.ValueOf(&request).Elem()
	for i := range v.NumField() {
		field, name := v.Field(i), v.Type().Name()+"."+v.Type().Field(i).Name
		all, known := values[name]
		if !known {
			d.t.Fatalf("%s is new: give it a place in api.Config, and values here", name)
		}
		if len(all) == 0 || !d.chance(30) && !slices.Contains(needs, v.Type().Field(i).Name) {
			continue
		}
		value, applies := pick(d, all...), true
		switch only := value.(type) {
		case clusterOnly:
			value, applies = only.any, !d.ring
		case ringOnly:
			value, applies = only.any, d.ring
		}
		if !applies {
			continue
		}
		if field.Kind() == reflect.Pointer {
			field.Set(reflect.New(field.Type().Elem()))
			field = field.Elem()
		}
		field.Set(reflect.ValueOf(value))
		d.drawn = append(d.drawn, name)
	}
	return request
}

// did takes the result of a change.
func (d *drawer) did(_ any, err error) {
	if e, ok := errors.AsType[*api.Error](err); err != nil && (!ok || e.Message != api.NoVoicemailWorker && !slices.Contains([]api.Code{api.Invalid, api.NotFound, api.Conflict}, e.Code)) {
		d.t.Fatal(err)
	}
	for _, name := range d.drawn {
		d.accepted[name] = d.accepted[name] || err == nil
	}
	d.drawn = nil
}

// some returns most of some names.
func (d *drawer) some(all ...string) []string {
	return slices.DeleteFunc(all, func(string) bool { return d.chance(25) })
}

func (d *drawer) draw() {
	ctx, sites := d.t.Context(), []string{""}
	d.did(d.Set(ctx, "dial.country", "DE"))
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if d.chance(25) {
			d.did(d.Set(ctx, name, pick(d, settings[name]...)))
		}
	}
	for i, pn := range d.pns() {
		if sites = append(sites, pn); d.chance(60) {
			d.did(nil, d.SetPN(ctx, pn, fill(d, api.PNSettings{Name: new(fmt.Sprint("branch-", i))})))
		}
	}
	for _, name := range d.some("acme", "Backup-2") {
		s := fill(d, api.DefaultTrunk(), "Server")
		s.Name, s.PN = name, pick(d, sites...)
		d.did(d.PutTrunk(ctx, fill(d, api.TrunkChange{Settings: s})))
	}
	users := append(d.some("22", "007", "alice", "001010000000001"), "21")
	for _, user := range users {
		d.drawUser(user, pick(d, sites...))
	}
	for _, r := range []api.Route{{Match: "any", Trunk: "acme"}, {Match: "+49", Trunk: "Backup-2"}, {Match: "0900", Block: true}, {Match: "emergency", Trunk: "acme"},
		{Match: "@example.net", Trunk: "acme"}, {Match: "888", Trunk: "Backup-2"}} {
		d.drawRoute(r)
	}
	d.drawNumbers(users)
	for _, r := range []api.Route{{Match: "0305550100", Users: []string{pick(d, "50", "60", "70")}}, {Match: "+49305550121", Users: []string{"21"}},
		{Match: "+49305550121", Voicemail: "21"}, {Match: "+49305550122", Users: []string{"22", "007"}, FromTrunk: "acme"}, {Match: "+493055502*", Subscribers: true},
		{Match: "any", Incoming: true, Block: true}, {Match: "+49305550198", Voicemail: "*98"}, {Match: "any", FromTrunk: "Backup-2", Trunk: "acme"}} {
		d.drawRoute(r)
	}
	for _, number := range d.some("0305550100", "60", "21") {
		d.did(d.SetHours(ctx, fill(d, api.HoursChange{Number: number}, "Timezone", "Closed")))
		d.did(d.SetNight(ctx, fill(d, api.NightSwitch{Number: number})))
	}
	for _, user := range users {
		d.did(d.SetUserServices(ctx, fill(d, api.ServicesChange{User: user})))
	}
	if !d.ring {
		d.drawCluster()
	}
}

func (d *drawer) drawUser(user, site string) {
	n := fill(d, api.NewSubscriber{IMPI: user + "@" + d.domain, Realm: d.domain})
	if n.Identities = []api.Identity{{URI: "sip:" + n.IMPI}}; !d.ring && len(user) > 3 {
		n.Identities = pick(d, n.Identities, []api.Identity{{URI: "tel:+4915550" + fmt.Sprint(len(user))}, {URI: "sip:+4915550" + fmt.Sprint(len(user), "@", d.domain)}, {URI: "sip:" + n.IMPI, Barred: true}},
			append(n.Identities, api.Identity{URI: "sip:desk-" + user + "@other.example", Set: 1}))
	}
	if n.AKA == nil || d.chance(50) {
		pick(d, nil, nil, provisioning.Algorithms{digest.MD5}, provisioning.Algorithms{digest.SHA256}).SetPassword(&n, "a password")
	}
	// The user of an earlier configuration may have had this password.
	row := api.SubscriberUpdate{NewSubscriber: n, Details: api.UserDetails{Site: site}, Overwrite: []string{"password"}}
	d.did(d.MergeSubscribers(d.t.Context(), []api.SubscriberUpdate{row}, false, nil))
	d.did(d.SetCaller(d.t.Context(), fill(d, api.CallerChange{User: user})))
}

func (d *drawer) drawRoute(r api.Route) {
	if d.chance(40) {
		r = fill(d, r)
	}
	if d.chance(75) {
		d.did(d.PutRoutes(d.t.Context(), api.RouteChange{Routes: []api.Route{r}}))
	}
}

func (d *drawer) drawNumbers(users []string) {
	ctx := d.t.Context()
	for _, user := range d.some(slices.Clone(users)...) {
		d.did(d.SetMailbox(ctx, user, fill(d, api.MailboxChange{})))
	}
	for _, number := range d.some("70") {
		d.did(d.SetRoom(ctx, fill(d, api.RoomChange{Number: number})))
	}
	attendant := func(number, target string) {
		d.did(d.SetAttendant(ctx, number, fill(d, api.AttendantChange{Menu: fmt.Appendf(nil, menu, target), Files: map[string][]byte{"sounds/welcome.wav": tone(pick[float64](d, 400, 900))}})))
	}
	attendant("50", "21")
	for _, number := range []string{"61", "60"} {
		d.did(d.SetRingGroup(ctx, api.RingGroupChange{Number: number, Members: []string{"21"}}))
		if d.chance(50) {
			d.did(d.SetMailbox(ctx, number, fill(d, api.MailboxChange{})))
		}
	}
	for _, number := range []string{"61", "60"} { // they and the menus may name each other
		d.did(d.SetRingGroup(ctx, fill(d, api.RingGroupChange{Number: number})))
	}
	for _, number := range d.some("51") {
		attendant(number, "50")
		attendant("50", pick(d, "51", "60"))
	}
	change := fill(d, api.VoicemailSettingsChange{})
	if d.chance(60) {
		change.SMTPServer, change.SMTPFrom = new(pick(d, "198.51.100.25", "198.51.100.25:2525")), new("pbx@example.org")
	}
	if change.SMTPUser != nil {
		change.SMTPPassword = "the password for mail"
	}
	d.did(d.SetVoicemailSettings(ctx, change))
}

func (d *drawer) drawCluster() {
	ctx := d.t.Context()
	for _, name := range d.some("sales", "support") {
		g := fill(d, api.NewAgentGroup(name), "Agents", "Timezone")
		g.Agents = strings.Fields(strings.ReplaceAll(strings.Join(g.Agents, " "), "DOMAIN", d.domain))
		d.did(nil, d.PutAgentGroup(ctx, g, false))
	}
	for _, owner := range []api.IFCOwner{{Kind: "set", Name: "1"}, {Kind: "all"}, {Kind: "user", Name: "alice"}, {Kind: "user", Name: "21"}, {Kind: "psi", Name: "800"}, {Kind: "psi", Name: `9!\d{2}!`}} {
		for range d.random.IntN(3) {
			d.did(d.AddIFC(ctx, fill(d, api.NewIFC{Owner: owner, IFCAction: fill(d, api.IFCAction{}, "Server")})))
		}
		switch d.random.IntN(5) {
		case 0:
			d.did(d.AddIFC(ctx, api.NewIFC{Owner: owner, UseSet: new(1)}))
		case 1:
			d.did(d.ImportIFC(ctx, api.IFCImport{Owner: owner, File: []byte(profile)}))
		}
	}
}

var certificate, key = func() (string, string) {
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)}
	der, _ := x509.CreateCertificate(nil, template, template, private.Public(), private) // else the trunks that have it are refused
	pkcs8, _ := x509.MarshalPKCS8PrivateKey(private)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8}))
}()
