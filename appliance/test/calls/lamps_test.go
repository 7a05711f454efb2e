//go:build integration || soak

package calls

// watch returns the phone of a colleague who has subscribed to an event of p.
func watch(p *phone, event string) *phone {
	watcher := p.system.register(p.t, p.habits)
	watcher.wants(watcher.request(watcher.newDialog(p.user), "SUBSCRIBE", body{}, "Event: "+event, "Expires: 600"), 200)
	return watcher
}

// busyLamp has a colleague watch a call with the far end.
func busyLamp(p *phone, far farEnd) {
	watcher := watch(p, "dialog")
	watcher.receives("NOTIFY", `version="0" state="full"`, "<state>terminated</state>")
	d := far.connect()
	watcher.receives("NOTIFY", "<state>confirmed</state>")
	watcher.locked(func() { watcher.inbox = nil })
	p.hangUp(d)
	watcher.receives("NOTIFY", "<state>terminated</state>")
}

func presence(p *phone, _ farEnd) {
	watcher := watch(p, "presence")
	watcher.receives("NOTIFY", "<basic>open</basic>")
	away := body{"application/pidf+xml", `<presence xmlns="urn:ietf:params:xml:ns:pidf" entity="` + aor(p.user) + `">` +
		`<tuple id="desk"><status><basic>closed</basic></status></tuple><note>at lunch</note></presence>`}
	watcher.wants(watcher.request(watcher.newDialog(p.user), "PUBLISH", away, "Event: presence"), 403)
	published := p.request(p.newDialog(p.user), "PUBLISH", away, "Event: presence")
	p.wants(published, 200, "SIP-ETag: ")
	watcher.receives("NOTIFY", "<basic>closed</basic>", "at lunch")
	p.wants(p.request(p.newDialog(p.user), "PUBLISH", body{}, "Event: presence", "SIP-If-Match: "+header(published, "SIP-ETag"), "Expires: 0"), 200)
	watcher.receives("NOTIFY", "<basic>open</basic>")
	p.wants(p.request(p.newDialog("nobody"), "SUBSCRIBE", body{}, "Event: presence"), 404)
}
