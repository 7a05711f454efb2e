package cscftest_test

import (
	"io"
	"mime"
	"mime/multipart"
	"strings"
	"testing"
	"time"

	. "bellwether/cscf/cscftest"
	"bellwether/cscf/sipmsg"
)

func (s appServer) acceptRegister(t *testing.T, expires string) *sipmsg.Message {
	t.Helper()
	m := s.Expect(0, "REGISTER")
	want(t, m, sipmsg.Expires, expires)
	s.Answer(m, 200)
	return m
}

// TS 24.229 (§5.4.1.7): an application server gets a third-party REGISTER at registration,
// refresh, de-registration and expiry.
func TestThirdPartyRegister(t *testing.T) {
	story := func(name, handling, trigger string, play func(t *testing.T, c *ims, bob *Phone, as appServer)) {
		run(t, name, func(t *testing.T, c *ims) {
			bob, as := c.bob(), c.appServer(1)
			c.setCriteria("bob", criterion(1, as.uri(), handling, trigger))
			bob.Register()
			play(t, c, bob, as)
			as.Silent()
		})
	}
	story("at registration, refresh, de-registration and expiry", skippable, registerMethod, func(t *testing.T, c *ims, bob *Phone, as appServer) {
		m := as.acceptRegister(t, "3600")
		want(t, m, sipmsg.To, "<sip:bob@ims.test>")
		want(t, m, sipmsg.PAssociatedURI, "<sip:bob@ims.test>", "<tel:+4930222>")
		for _, expires := range []string{"900", "0", "60"} {
			bob.Register("Expires: " + expires)
			as.acceptRegister(t, expires)
		}
		c.Sleep(time.Minute + 100*time.Millisecond)
		as.acceptRegister(t, "0")
	})
	story("only for the chosen type, and when the last phone leaves", skippable, registerMethod+"<Extension><RegistrationType>2</RegistrationType></Extension>",
		func(t *testing.T, c *ims, bob *Phone, as appServer) {
			second := c.NewPhone("a", "192.0.2.9:5060", "bob", bobsNumber)
			second.Register()
			bob.Register("Expires: 0")
			as.Silent()
			second.Register("Expires: 0")
			as.acceptRegister(t, "0")
		})
	story("with the bodies, and without the credentials", "<ServiceInfo>a&lt;b</ServiceInfo><Extension><IncludeRegisterRequest/><IncludeRegisterResponse/></Extension>",
		registerMethod, func(t *testing.T, _ *ims, _ *Phone, as appServer) {
			m := as.acceptRegister(t, "3600")
			contentType, _ := m.Value(sipmsg.ContentType)
			_, params, _ := mime.ParseMediaType(contentType)
			parts := multipart.NewReader(strings.NewReader(string(m.Body())), params["boundary"])
			for _, text := range []string{"<service-info>a&lt;b<", "REGISTER sip:ims.test", "SIP/2.0 200"} {
				part, err := parts.NextPart()
				if err != nil {
					t.Fatal(err)
				}
				if got, _ := io.ReadAll(part); !strings.Contains(string(got), text) || strings.Contains(string(got), "Authorization:") {
					t.Errorf("want %q and no credentials in:\n%s", text, got)
				}
			}
		})
	story("one at a time, and of those that wait the last", skippable, registerMethod, func(t *testing.T, _ *ims, bob *Phone, as appServer) {
		first := as.Expect(0, "REGISTER")
		bob.Register("Expires: 900")
		bob.Register("Expires: 0")
		as.Silent()
		as.Answer(first, 200)
		as.acceptRegister(t, "0")
	})
	story("the standby sends what was not answered", skippable, registerMethod, func(t *testing.T, c *ims, _ *Phone, as appServer) {
		as.Expect(0, "REGISTER")
		c.at(3).Die()
		c.lives(successor, true, 3)
		as.acceptRegister(t, "3600")
		c.at(3).Die()
		c.lives(successor, true, 3)
	})
}
