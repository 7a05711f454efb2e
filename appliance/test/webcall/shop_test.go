//go:build integration || soak

package webcall

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// shop is a site with a strict Content-Security-Policy, and its proxy.
type shop struct {
	proxy
	browser *browser
	agent   *phone
	site    string
	apps    string       // the site of navigation_test.go
	loaded  *atomic.Bool // the site's /loaded was asked for
}

// watchPage keeps the widget's events and warnings, and what goes wrong in the page.
const watchPage = `
window.events = []; window.warnings = []; window.faults = [];
for (const type of ["start", "answer", "end", "message"]) addEventListener("bellwether-" + type, () => events.push(type));
for (const type of ["error", "unhandledrejection", "securitypolicyviolation"]) addEventListener(type, (e) => faults.push(type + " " + (e.message ?? e.reason ?? e.blockedURI)));
console.warn = (...words) => warnings.push(words.join(" "));
`

const orderForm = `["name*", "number", {"name": "Topic", "options": ["Order", "Repair"]},
{"name": "Consent", "label": "I accept the privacy policy.", "checkbox": true, "required": true, "link": "https://shop.test/privacy"}]`

// closedToday is options of a group that opens in three days.
func closedToday() string {
	day := func(n int) string { return time.Now().UTC().AddDate(0, 0, n).Format(time.DateOnly) }
	return "--timezone UTC --closed-days " + day(0) + ".." + day(2)
}

func TestAShopInChromium(t *testing.T) {
	visitShop(t, listen, func(ns netns.Namespace) *browser { return startBrowser(t, ns.Prefix()...) })
}

//test:soak
func TestAShopInFirefox(t *testing.T) {
	visitShop(t, listenByRecording+slowClock, func(netns.Namespace) *browser { return startFirefox(t) })
}

func visitShop(t *testing.T, script string, start func(netns.Namespace) *browser) {
	t.Parallel()
	public := netns.NewLAN(t, [3]byte{203, 0, 113})
	laptop := netns.NewNAT(t, public, 101, [3]byte{192, 168, 1}, "").NewHost(t, 2)
	s := shop{loaded: new(atomic.Bool)}
	laptop.Do(t, func() { s.browser = start(laptop) })
	public.NewHost(t, 1).Do(t, func() {
		s.proxy = startProxy(t, public.Addr(1), "--user", "web", "--url", fmt.Sprintf("http://%v:8080/", public.Addr(1)))
	})
	public.NewHost(t, aliceHost).Do(t, func() {
		s.agent = startPhone(t, "alice", public.Addr(aliceHost), 1000, "", fmt.Sprintf(`outbound="sip:%v:7060"`, public.Addr(1)))
	})
	s.addGroup(t, "closed", closedToday(), s.agent.uri)
	s.addGroup(t, "sales", "--ring 2m", s.agent.uri)
	page := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.loaded.CompareAndSwap(false, r.URL.Path == "/loaded")
		w.Header().Set("Content-Security-Policy", fmt.Sprintf(
			"default-src 'none'; img-src 'self'; script-src 'nonce-shop' %[1]s; connect-src %[1]s ws%s; require-trusted-types-for 'script'", s.URL, s.URL[len("http"):]))
		_, _ = fmt.Fprintf(w, `<!doctype html><html lang="en"><meta charset="utf-8"><title>Shop</title><script nonce="shop">%s</script><button>Call us</button>%s`,
			script+watchPage, r.FormValue("html"))
	})
	apps := appPages(t, s.URL, script+watchPage)
	laptop.Do(t, func() {
		site, appSite := httptest.NewServer(page), httptest.NewServer(apps)
		t.Cleanup(site.Close)
		t.Cleanup(appSite.Close)
		s.site, s.apps = site.URL, appSite.URL
	})
	t.Run("a call after a form survives a reload and Back, and ends with its tab", s.call)
	t.Run("a chat needs no microphone", s.chat)
	t.Run("a chat that nobody takes becomes a message", s.unanswered)
	t.Run("a closed shop takes a message, whose draft survives a reload", s.closed)
	t.Run("the module calls from the site's own button", s.module)
	t.Run("a call survives links and reloads with Turbo and React", s.navigation)
	t.Run("the console names an unknown group at once", func(t *testing.T) {
		s.open(t, s.tag(`data-group="sails"`)).until(t, "there is a warning", `/will be refused: there is no such agent group/.test(warnings)`)
	})
	t.Run("a pop-up leaves the call alone", s.popUp)
}

func (s shop) open(t *testing.T, html string) *tab {
	t.Helper()
	p := s.browser.newTab(t)
	p.navigate(t, s.site+"/kettles?html="+url.QueryEscape(html))
	p.state(t, "idle")
	return p
}

func (s shop) tag(attributes string) string {
	return fmt.Sprintf(`<script src="%swidget.js" data-processing="off" %s async></script>`, s.URL, attributes)
}

// has checks the value of an expression, as a string.
func (p *tab) has(t *testing.T, expression, want string) {
	t.Helper()
	if got := evaluate[string](t, p, "String("+expression+")"); got != want {
		t.Errorf("%s is %q, want %q", expression, got, want)
	}
}

func (p *tab) sees(t *testing.T, selector string) {
	t.Helper()
	p.until(t, selector+" is visible", fmt.Sprintf("part(%q)?.checkVisibility()", selector))
}

func (p *tab) fill(t *testing.T, name, value string) {
	t.Helper()
	p.sees(t, "[name="+name+"]")
	evaluate[bool](t, p, fmt.Sprintf(`{const field = part("[name=%s]"); field.value = %q; field.dispatchEvent(new Event("input"))}`, name, value))
}

// leave sends the message form, and waits until the group's only missed call satisfies ok.
func (s shop) leave(t *testing.T, visitor *tab, group string, ok func(api.MissedCall) bool) {
	t.Helper()
	visitor.press(t, "leave")
	visitor.sees(t, "[data-role=sent]")
	eventually.Holds(t, soak.HangTimeout, "the message is listed", func() error {
		var page api.MissedCallPage
		must(t, json.Unmarshal([]byte(s.run(t, "webcall missed list --json --group "+group)), &page))
		if len(page.Calls) != 1 || !ok(page.Calls[0]) {
			return fmt.Errorf("the list is %+v", page.Calls)
		}
		return nil
	})
	visitor.has(t, "[prompts, sessionStorage.length, faults]", "0,0,")
}

func (s shop) call(t *testing.T) {
	visitor := s.open(t, s.tag(`data-group="sales" data-color="gold" data-form='`+orderForm+`'`))
	visitor.press(t, "call")
	visitor.fill(t, "name", "Zoë")
	visitor.fill(t, "Topic", "Repair")
	visitor.press(t, "submit")
	visitor.has(t, `[part("[aria-invalid=true]").name, widget().dataset.state, prompts]`, "Consent,idle,0")
	visitor.click(t, "[name=Consent]")
	visitor.press(t, "submit")
	s.agent.answer(t)
	s.agent.Await(t, 0, "Topic: Repair")
	talk(t, visitor, s.agent)
	visitor.press(t, "minimize")
	visitor.has(t, "[events, faults]", "start,answer,")

	visitor.reload(t)
	talk(t, visitor, s.agent)
	visitor.has(t, `[part("section").dataset.view, events]`, "minimized,")

	// The next page asks for the microphone until the test allows it.
	visitor.navigate(t, s.site+"/cart?html="+url.QueryEscape(`<script nonce="shop">
navigator.mediaDevices.getUserMedia = (c) => new Promise((resolve) => window.allow = resolve).then(() => getUserMedia(c));</script>`+s.tag(`data-group="sales"`)))
	visitor.hears(t, s.agent.hz)
	evaluate[bool](t, visitor, "allow(), true")
	s.agent.hears(t)

	visitor.back(t)
	talk(t, visitor, s.agent)

	// A link leads to a page that starts the widget later than a closed tab's call would end.
	slow := fmt.Sprintf(`<script nonce="shop">new Image().src = "/loaded";
setTimeout(async () => (await import("%swidget.mjs")).create({group: "sales", processing: false}), 6000)</script>`, s.URL)
	evaluate[bool](t, visitor, fmt.Sprintf(`setTimeout(() => document.body.appendChild(Object.assign(document.createElement("a"), {href: %q})).click()), true`,
		"/slow?html="+url.QueryEscape(slow)))
	eventually.True(t, soak.HangTimeout, "the slow page has loaded", s.loaded.Load)
	talk(t, visitor, s.agent)
	visitor.has(t, "faults", "")
	closed := time.Now()
	visitor.close()
	s.agent.event(t, "CALL_CLOSED")
	took := time.Since(closed)
	e2e.Progress("%s: the BYE came after %v", t.Name(), took)
	limit := 8 * time.Second
	if s.browser.firefox != nil { // which cannot tell a closed tab from a reload
		limit += 25 * time.Second
	}
	if soak.Exceeds(took, limit) {
		t.Errorf("the BYE came %v after the tab was closed", took)
	}
}

func (s shop) chat(t *testing.T) {
	const line = "<b>See</b> https://shop.test/a?b=1, not javascript:alert(1)"
	visitor := s.open(t, s.tag(`type="module" data-group="sales" data-chat data-lang="de" data-corner="left" data-texts='{"endChat": "Tschüss"}'`))
	visitor.has(t, "warnings", "bellwether-call: data-corner is ignored: must be bottom-right or bottom-left or top-right or top-left")
	visitor.press(t, "start-chat")
	visitor.say(t, "Is it in stock?")
	visitor.press(t, "minimize")
	s.agent.answer(t)
	s.agent.Await(t, 0, "Is it in stock?")
	s.agent.Send(t, "message", line)
	visitor.sees(t, "[data-role=badge]")
	visitor.has(t, `part("[data-role=status]").textContent`, "Verbunden")
	visitor.press(t, "minimize")
	visitor.has(t, `[...part("[data-from=agent]").children].map((child) => child.href)`, "https://shop.test/a?b=1")
	visitor.has(t, `[part("[data-role=badge]").dataset.count, prompts, peers.length, faults]`, "0,0,0,")

	visitor.reload(t)
	visitor.state(t, "connected")
	s.agent.Send(t, "message", "Anything else?")
	visitor.shows(t, "Anything else?")
	visitor.has(t, `part(".log").children.length`, "3")
	visitor.shows(t, "Tschüss")

	visitor.navigate(t, s.site+"/without-widget")
	s.agent.Await(t, 0, "[Web chat] The visitor is offline")
	s.agent.Send(t, "message", "It is in stock")
	visitor.back(t)
	visitor.state(t, "connected")
	visitor.shows(t, "It is in stock")
	s.agent.Await(t, 0, "[Web chat] The visitor is back")
	visitor.press(t, "hangup")
	s.idle(t)
}

func (s shop) unanswered(t *testing.T) {
	visitor := s.open(t, `<script nonce="shop">(window.bellwetherCall ||= []).push((w) => w.set({name: "Ann", subject: "Order 7"}))</script>`+s.tag(`data-group="sales"`))
	evaluate[int](t, visitor, "bellwetherCall.push((w) => w.chat())")
	s.agent.event(t, "CALL_INCOMING")
	visitor.say(t, "Anybody there?")
	s.agent.Send(t, "hangup", "")
	visitor.until(t, "there is a way to a message", `part("[name=text]") || part("[data-action=give-up]").checkVisibility()`)
	visitor.press(t, "give-up")
	visitor.fill(t, "email", "ann@shop.test")
	s.leave(t, visitor, "sales", func(m api.MissedCall) bool {
		return m.Name == "Ann" && m.Subject == "Order 7" && m.Text == "Anybody there?" && m.Chat
	})
	visitor.has(t, "events", "start,end,message")
}

func (s shop) closed(t *testing.T) {
	const text = "Call me <b>back</b>\n有货吗?"
	visitor := s.open(t, s.tag(`data-group="closed" data-form="email"`))
	visitor.shows(t, "Opens ")
	visitor.press(t, "call")
	visitor.press(t, "leave")
	visitor.shows(t, "Enter a phone number or an email address.")
	visitor.fill(t, "number", "+49 30 1234")
	visitor.fill(t, "text", text)
	visitor.has(t, "prompts", "0")
	visitor.reload(t)
	visitor.fill(t, "email", "zoe@shop.test")
	s.leave(t, visitor, "closed", func(m api.MissedCall) bool {
		return m.Number == "+49 30 1234" && m.Text == text && m.Page == s.site+"/kettles" &&
			slices.Equal(m.Fields, []api.FormAnswer{{Name: "email", Value: "zoe@shop.test"}})
	})
}

func (s shop) module(t *testing.T) {
	visitor := s.open(t, `<script nonce="shop" type="module">import {create} from "`+s.URL+`widget.mjs";
window.sales = create({group: "sales", launcher: false, name: "Module Visitor"});
window.shut = create({group: "closed"});
shut.call();
sales.on("end", ({answered, outcome}) => window.end = [answered, outcome]);
document.querySelector("button").onclick = () => sales.call();</script>`)
	visitor.until(t, "the closed group shows its form", `shut.element.shadowRoot.querySelector("[name=text]")`)
	visitor.has(t, `[shut.availability, shut.opens > new Date(), prompts, part("section").checkVisibility()]`, "closed,true,0,false")
	evaluate[bool](t, visitor, `shut.destroy(), document.querySelector("button").click(), true`)
	s.agent.answer(t)
	s.agent.Await(t, 0, "Module Visitor")
	visitor.state(t, "connected")
	visitor.sees(t, "[data-action=hangup]")
	evaluate[bool](t, visitor, "sales.destroy(), true")
	s.agent.event(t, "CALL_CLOSED")
	visitor.has(t, "[end, widget(), faults]", "true,ended,,")
}
