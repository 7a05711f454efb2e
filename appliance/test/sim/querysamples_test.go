//go:build !race || soak

package sim

import (
	"context"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/cx/gateway"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
	"bellwether/cscf/service/adminquery"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/notifier/mwi"
	"bellwether/cscf/service/pickup"
	"bellwether/cscf/service/release"
	"bellwether/cscf/service/replace"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/voicemailworker"
	"bellwether/media/relay/control"
	"bellwether/media/webcall"
)

// samples has a request and a reply of each query as they are on a link. Those of a release must not change.
var samples = []sample{
	pin(service.UnbindQuery, state.PCSCF, "unbind 18446744073709551614", ""),
	pin(service.UnbindOutsideQuery, state.PCSCF, "unbind outside \xa2\x01\x07\x02gprivate", "\xf5"),
	pin(service.RetainQuery, state.PCSCF, "retain 7", ""),
	pin(service.PhonesQuery, state.PCSCF, "phones", `{"192.0.2.11:5060":2}`),
	pin(service.RemainingQuery, state.PCSCF, "remaining", "2"),
	pin(service.IPsecQuery, state.PCSCF, "ipsec \x81\xa2\x01\x00\x02\x84\x00\x00\x00\xf4", ""),
	pin(alg.GuestQuery, state.PCSCF, "media guests", `{"4":1}`),
	pin(alg.SummaryQuery, state.PCSCF, `media summaries ["a"]`, `{"a":{"LossPercent":0,"JitterMS":0,"MOS":0,"NoSoundFrom":"","Nodes":["n1"]}}`),
	pin(alg.LoanQuery, state.PCSCF, "media loan \xa7eGuest\x00fLayout\xa4cLow\x00dHigh\x00fGroups\x00fNewest\x00fCodecs\x00fTicket\x00dUsed\xf6eSpare\xf6eFreed\xf6", "\xa6fTicket\x00hAccepted\xf4dMore\xf6gOffered\x00eQuota\x00fCodecs\x00").refused("the guest has another cluster state"),
	pin(control.PollQuery, state.PCSCF, "media \xa7hInstance\x00hRevision\x00dNode`gGateway\x00fNumber\x00dWait\x00gReports\x81\xa5bID`fAccess\xa0dCore\xa0jLastPacket\x01hLastFrom\x82\xf6\xf6", "\xa2hInstance\x00hRevision\x00").refused("another gateway has"),
	pin(trunkstatus.ReportQuery, state.PCSCF, `{"test":"a"}`, `{"trunks":null,"international":{"a":1}}`),
	pin(release.CallsQuery, state.PCSCF, `release {"Order":{"CallID":"a","IMPI":"","Trunk":"","Cause":"","Emergency":false,"DryRun":true}}`, `{"Ended":["a"]}`),

	pin(release.CallsQuery, state.SCSCF, `release {"Audit":["a"]}`, `{"Unknown":["a"]}`),
	pin(service.DeregisterQuery, state.SCSCF, "deregister rejected a b@c", "2"),
	pin(service.DeactivateQuery, state.SCSCF, "deactivate p9 ", ""),
	pin(service.ReregisterQuery, state.SCSCF, "reregister 100", "2"),
	pin(pickup.Query, state.SCSCF, `pickup {"users":["a"],"picker":"","phone":null}`, `[{"call_id":"","user":"","since":"0001-01-01T00:00:00Z"}]`),
	pin(replace.Query, state.SCSCF, "replace \xa2\x01\xa4fCallIDaaeToTagabgFromTagaciEarlyOnly\xf4\x02\x81ad", "\xa2\x01\x05\x02ae"),
	pin(notifier.Query, state.SCSCF, "notifier \xa2\x01\x09\x02\xf5", "\xa1\x03\xf5"),
	pin(mwi.Query, state.SCSCF, "mwi \xa2\x01\x07\x03\xa1\x61\xff\xa1\x01\x02", ""),

	pin(gateway.RequestQuery, state.ICSCF, "\x01\x00\x00\x14\xc0\x00\x01\x2e\x01\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x01", "\x01\x00\x00\x14"),
	pin(adminquery.ProbeHSS, state.ICSCF, "probe sip:a@b ", `[{"request":"LIR","ok":false,"ms":0}]`),
	pin(adminquery.FetchUser, state.ICSCF, `fetch "sip:a@b"`, `"a"`),
	pin(adminquery.DeregisterOutside, state.ICSCF, "deregister deactivated a@b", "true"),

	pin(adminquery.Media, state.Voicemail, `{"op":"voicemail list","user":""}`, `{"result":{}}`),
	pin(adminquery.VerifyAudio, state.Voicemail, "verify audio", "true"),
	pin(email.ServerQuery, state.Voicemail, "mail server", `{"address":"mail.example.org:587","tls":"","from":""}`),
	pin(service.RoomQuery, state.Voicemail, "room 800", "true"),
	pin(service.CallQuery, state.Voicemail, "call a@b", "false"),
	pin(voicemailworker.OptionsQuery, state.Voicemail, "options", `{"language":"de","changed":"0001-01-01T00:00:00Z"}`),
	pin(voicemailworker.StoreQuery, state.Voicemail, "store \xa6bOpcgetcKey`eLimit\x00gRecords\xf6cRef\xa3bid`dsize\x00cTTL\x00dData\xf6", "\xa7dKeys\xf6gRecords\x81\xa3dName`eValue\xf6cTTL\x00dData\xf6eError`jIncomplete\xf4hDiskFull\xf4gDeposed\xf4"),

	pin(adminquery.WebCalls, state.WebCall, `{"status":true}`, `{"proxies":null,"calls":null,"agents":null}`),
	pin(adminquery.WebProxy, state.WebCall, `{"status":true,"brief":true}`, `{"proxies":null,"calls":null,"agents":null}`),
	pin(adminquery.EndWebCall, state.WebCall, `{"end":"a"}`, `{"proxies":null,"calls":null,"agents":null}`),
	pin(adminquery.CheckWebCalls, state.WebCall, `{"check":{"id":"a","caller":""}}`, "null").refused("ports are not open"),
	pin(webcall.LoadQuery, state.WebCall, `{"load":true}`, "2").refused("ports are not open"),
	pin(webcall.RegisterQuery, state.WebCall, `{"register":true}`, "true"),
	pin(webcall.LeaveQuery, state.WebCall, `{"leave":{"entry":{"id":"","kind":"","time":"0001-01-01T00:00:00Z"},"visitor":"a"}}`, `{"code":429,"reason":"a","retry":2}`),
	pin(webcall.EventsQuery, state.WebCall, `{"events":[{"id":"","call":"","type":"","at":0,"body":null}]}`, "{}").refused("has no webhook"),
	pin(webcall.MailsQuery, state.WebCall, `{"mails":[{"id":"","call":"a@b","type":"","at":0,"body":null}]}`, "{}").refused("has no webhook"),
	pin(webcall.OriginQuery, state.WebCall, `{"origin":"https://a"}`, "true"),
	pin(webcall.SenderQuery, state.WebCall, `{"sender":{"uri":"sip:a@b","source":"192.0.2.9"}}`, `[{"proxy":4,"call":"","agent":"","match":0,"since":"0001-01-01T00:00:00Z"}]`),
	pin(webcall.ChatQuery, state.WebCall, `{"chat":{"call":"a","message":"TUVTU0FHRSBzaXA6YSBTSVAvMi4wDQp2OlNJUC8yLjAvVURQIGI7YnJhbmNoPXo5aEc0YksxDQpmOnNpcDpiO3RhZz0xDQp0OnNpcDphDQppOmENCkNTZXE6MSBNRVNTQUdFDQoNCg=="}}`, `"U0lQ"`),
	pin(webcall.BounceQuery, state.WebCall, `{"bounce":{"to":{"uri":"sip:a@b","source":"192.0.2.9"},"reason":"a"}}`, "true"),
	pin(webcall.EntryQuery, state.WebCall, `{"entry":{"agent":"sip:a@b"}}`, "true"),
	pin(webcall.AvailabilityQuery, state.WebCall, `{"availability":true}`, `{"messages":true,"groups":{}}`),
	pin(webcall.CallsOfQuery, state.WebCall, `{"calls_of":"sip:a@b"}`, "2"),
	pin(webcall.ReportQuery, state.WebCall, `{"readiness":{"messages":true},"report":{"proxy":99,"epoch":0,"seq":0}}`, `{"a":{}}`),

	pin(adminquery.Ring, state.PN, `{"op":"lookup","user":"a"}`, `{"refusal":"a"}`).refused("is not running"),
}

type sample struct {
	name, request, reply string
	kind                 state.Kind
	refusal              string // the role's own error, with which it may answer in the simulation
	// relay decodes the request as a handler does, asks a target, and encodes the decoded reply.
	relay func(context.Context, role.Target) ([]byte, error)
}

func pin[Q, R any](q role.Query[Q, R], kind state.Kind, request, reply string) sample {
	return sample{name: q.Name, kind: kind, request: request, reply: reply, relay: func(ctx context.Context, to role.Target) ([]byte, error) {
		ask := func(ctx context.Context, request Q) (R, error) { return role.Ask(ctx, to, q, request) }
		return role.Handlers{role.Handle(q, ask)}.Respond(ctx, []byte(request))
	}}
}

func (s sample) refused(text string) sample {
	s.refusal = text
	return s
}

func (s sample) unlessRefusal(err error) error {
	if err != nil && s.refusal != "" && strings.Contains(err.Error(), s.refusal) {
		return nil
	}
	return err
}

func TestQueriesKeepTheirBytes(t *testing.T) {
	for _, s := range samples {
		reply, err := s.relay(t.Context(), func(_ context.Context, request []byte) ([]byte, error) {
			if string(request) != s.request {
				t.Errorf("%s: the request is %#q, want %#q", s.name, request, s.request)
			}
			return []byte(s.reply), nil
		})
		if string(reply) != s.reply || err != nil {
			t.Errorf("%s: the reply is %#q, want %#q; error %v", s.name, reply, s.reply, err)
		}
	}
}

func TestEveryQueryHasASample(t *testing.T) {
	pins, err := os.ReadFile("querysamples_test.go")
	if err != nil {
		t.Fatal(err)
	}
	tree, declaration, found := os.DirFS("../../.."), regexp.MustCompile(`(\w*)[ :=]*role\.Query\[.*\]\{`), 0
	for _, folder := range []string{"appliance", "controller", "cscf", "media"} {
		err := fs.WalkDir(tree, folder, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(tree, name)
			for line := range strings.Lines(string(source)) {
				if !strings.Contains(line, "role.Query[") {
					continue
				}
				for _, m := range declaration.FindAllStringSubmatch(line, -1) {
					found++
					if query := path.Base(path.Dir(name)) + "." + m[1]; !strings.Contains(string(pins), "\tpin("+query+",") {
						t.Errorf("%s declares %s, which has no sample", name, query)
					}
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if found == 0 {
		t.Error("no declaration was found")
	}
}
