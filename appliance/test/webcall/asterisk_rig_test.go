//go:build interop

package webcall

import (
	"crypto/rand"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/asterisk"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/process"
)

const (
	pbxGuide     = "webcall-pbx.md"
	asteriskHost = 10 // of the company's LAN; the agents follow
)

// officeDialPlan takes the options of Dial and Queue, and the guide's line against mailboxes. 1003 and
// 1004 have no phone. 110X calls 100X and then a mailbox, and 120X has that line in between.
const officeDialPlan = `include => internal
[internal]
exten => _100X,1,Dial(PJSIP/${EXTEN},,%[1]s)
exten => _100X,hint,PJSIP/${EXTEN}
exten => 500,1,Dial(PJSIP/1001&PJSIP/1002,,%[1]s)
exten => 600,1,Progress()
 same => n,Queue(support,%[1]s)
exten => 601,1,Answer()
 same => n,Queue(support,%[1]s)
exten => 700,1,Progress()
 same => n,Read(choice,menu,4,n)
 same => n,Goto(${choice},1)
exten => 800,1,Answer()
 same => n,Echo()
exten => 801,1,Busy()
exten => 602,1,Set(CONNECTEDLINE(all)=Sales <602>)
 same => n,Goto(601,1)
exten => _110X,1,Dial(PJSIP/100${EXTEN:3},8)
 same => n,Goto(mailbox,1)
exten => _120X,1,Dial(PJSIP/100${EXTEN:3},8)
 %[2]s
 same => n,Goto(mailbox,1)
exten => 701,1,Answer()
 same => n,Read(choice,menu,4,n)
 same => n,Goto(${choice},1)
exten => 702,1,Answer()
 same => n,Read(choice,menu,,n,1,60)
 same => n,Goto(${choice},1)
exten => _00X.,1,NoOp(a call abroad)
exten => mailbox,1,VoiceMail(1001,s)
`

// Numbers of officeDialPlan.
const (
	ringGroup      = "500"
	earlyQueue     = "600" // plays its music before the answer
	answeringQueue = "601"
	namedQueue     = "602" // answers as Sales
	earlyMenu      = "700" // asks for an extension
	answeringMenu  = "701" // likewise, after its answer
	hashMenu       = "702" // likewise, and waits for #
	echoTest       = "800"
)

// asteriskSetup is how an office differs from the guide.
type asteriskSetup struct {
	noPAI           bool     // send_pai has its default
	direct          bool     // no feature codes, and so direct media
	callerTransfers bool     // Dial and Queue have the options of FreePBX
	web             []string // further options of the proxy's endpoint
	phones          []string // further lines of baresip's configuration
}

// asteriskOffice is an Asterisk with Alice (1001) and Bob (1002) in the company's LAN.
type asteriskOffice struct {
	proxy      // after serve
	machine    netns.Namespace
	net        *internet
	pbx        *asterisk.Server
	server     string // the address of pbx
	alice, bob *phone
	browser    *browser // behind the NAT of a home
}

// startAsterisk starts an office without a proxy. The account web and the context
// messages are those of the guide.
func startAsterisk(t *testing.T, s asteriskSetup) *asteriskOffice {
	t.Helper()
	o := &asteriskOffice{net: newInternet(t)}
	company := o.net.company
	o.server = company.Private.Addr(asteriskHost).String()
	web, messages, _ := strings.Cut(documentedIn(t, pbxGuide, "ini", "SECRET", e2e.Password, "NUMBER", "1000"), "; extensions.conf")
	if s.noPAI {
		web = strings.Replace(web, "send_pai=yes", "", 1)
	}
	guide, err := os.ReadFile("../../../docs/guides/" + pbxGuide)
	must(t, err)
	noMailbox := regexp.MustCompile("same => n,ExecIf[^`]*").Find(guide)
	features := "t"
	if s.direct {
		features = ""
	}
	if s.callerTransfers {
		features = "HhTt"
	}
	endpoints := web + strings.Join(s.web, "\n") + "\n"
	for i, name := range []string{"Alice", "Bob", "Carol", "Dave"} {
		endpoints += asterisk.Account(fmt.Sprint(1001+i), fmt.Sprintf("callerid=%s <%d>", name, 1001+i), "allow=vp8", "message_context=messages")
	}
	o.pbx = asterisk.Start(t, company.NewHost(t, asteriskHost), "PBX", asterisk.Config{
		Endpoints: endpoints, DialPlan: fmt.Sprintf(officeDialPlan, features, noMailbox) + messages,
		Modules: "app_exec app_voicemail bridge_builtin_features func_callerid res_adsi res_smdi res_pjsip_header_funcs",
		Files: process.Files{
			"voicemail.conf": "[general]\nformat=wav\n[default]\n1001 => 4711,Alice\n",
			"features.conf":  "[featuremap]\natxfer=*2\n",
			"queues.conf":    "[support]\nautofill=yes\nringinuse=no\ntimeout=120\nretry=1\nmember=PJSIP/1001\nmember=PJSIP/1002\n",
		},
	})
	agent := func(n int, hz float64) (p *phone) {
		company.NewHost(t, asteriskHost+n).Do(t, func() {
			p = startPhone(t, fmt.Sprint(1000+n), company.Private.Addr(asteriskHost+n), hz, o.server, "", s.phones...)
		})
		return p
	}
	o.alice, o.bob = agent(1, 1000), agent(2, 1500)
	o.net.laptop.Do(t, func() { o.browser = startBrowser(t, o.net.laptop.Prefix()...) })
	return o
}

// serve runs webcall serve on host 1, behind the company's 1:1 NAT. flags name the agents.
func (o *asteriskOffice) serve(t *testing.T, flags ...string) *asteriskOffice {
	t.Helper()
	o.machine = o.net.newServer(t, 1)
	o.machine.Do(t, func() {
		o.proxy = runServe(t, e2e.Password, slices.Concat(flags,
			[]string{"--server", o.server, "--user", "web", "--origin", o.browser.site.URL, "--public-address", o.net.public.Addr(1).String()})...)
	})
	return o
}

// dial has a new visitor press the button.
func (o *asteriskOffice) dial(t *testing.T, attributes ...string) *tab {
	t.Helper()
	visitor := o.browser.open(t, o.URL, attributes...)
	visitor.press(t, "call")
	return visitor
}

// call has a new visitor talk to an agent.
func (o *asteriskOffice) call(t *testing.T, agent *phone, attributes ...string) *tab {
	t.Helper()
	visitor := o.dial(t, attributes...)
	agent.answer(t)
	talk(t, visitor, agent)
	return visitor
}

// ended waits until neither the proxy nor Asterisk has a call.
func (o *asteriskOffice) ended(t *testing.T) {
	t.Helper()
	o.idle(t)
	o.pbx.AwaitIdle(t)
}

func (p *tab) hangsUpOn(t *testing.T, agent *phone) {
	t.Helper()
	p.press(t, "hangup")
	agent.event(t, "CALL_CLOSED")
	p.close()
}

func (p *phone) hangsUpOn(t *testing.T, visitor *tab) {
	t.Helper()
	p.Send(t, "hangup", "")
	p.event(t, "CALL_CLOSED")
	visitor.state(t, "ended")
	visitor.close()
}

// hearsEarly waits for a tone before the answer.
func (p *tab) hearsEarly(t *testing.T, hz float64) {
	t.Helper()
	p.until(t, fmt.Sprintf("the waiting visitor hears %.0f Hz", hz),
		fmt.Sprintf(`["ringing", "queued"].includes(widget().dataset.state) && Math.abs(heard.hz - %f) <= 40`, hz))
}

// writes opens the chat if need be, and sends a line.
func (p *tab) writes(t *testing.T, text string) {
	t.Helper()
	if !evaluate[bool](t, p, `!!part("[data-role=chat-input]")?.checkVisibility()`) {
		p.press(t, "chat")
	}
	p.say(t, text)
}

// chatsWith checks the chat in both directions. baresip replies outside the dialog.
func (p *tab) chatsWith(t *testing.T, agent *phone) {
	t.Helper()
	question, reply := "question "+rand.Text(), "reply "+rand.Text()
	p.writes(t, question)
	agent.Await(t, 0, question)
	agent.Send(t, "message", reply)
	p.shows(t, reply)
}
