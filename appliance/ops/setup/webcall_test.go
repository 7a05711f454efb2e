package setup

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/appliance/config"
)

const siteOwner = "pbx: pbx.test\nuser: web\npassword: 'a\"#b'\nagents: [1001, 1002]\nsite: www.example.org, https://example.org/contact\npublic_name: https://Call.example.org/\nadministrator: root\n"

// Ports 443 and 8080 of the machine are in use.
func TestAnswersForWebCalls(t *testing.T) {
	const common = `a"#b [1001 1002] true [https://www.example.org https://example.org] `
	with := func(old, new string) string { return strings.Replace(siteOwner, old, new, 1) }
	for text, want := range map[string]string{
		siteOwner: common + "https://call.example.org:8443/ 8443 true call.example.org",
		siteOwner + "certificate: proxy\nproxy_address: 10.0.0.4": common + "https://call.example.org/ 8081 false  [10.0.0.4/32]",
		siteOwner + "presence: no":                                `a"#b [1001 1002] false`,
		siteOwner + "port: 443":                                   "port: port 443 is in use",
		siteOwner + "port: https":                                 `port: "https" is not a whole number`,
		siteOwner + "acme_directory: ca":                          "acme_directory: ",
		with("pbx.test", "web@pbx.test"):                          `pbx: "web@pbx.test" is not a host`,
		with("web\n", "web@pbx\n"):                                `user: "web@pbx" is not a user name`,
		with("1002", "<b>"):                                       `agents: "<b>" is not an extension`,
		with("1002", "1001"):                                      "agents: ",
		with("www", "ftp://www"):                                  "site: ",
		with("Call.example.org", "10.0.0.1"):                      "public_name: ",
	} {
		a, err := answer(text)
		got := fmt.Sprint(err)
		if err == nil {
			c, err := config.Parse("f", Config(a))
			if err != nil {
				t.Fatal(err)
			}
			w := c.WebCall
			got = fmt.Sprintln(w.Password, AgentGroup(a).Agents, AgentGroup(a).Presence, w.Origins, w.URL, w.Port, w.TLS, c.TLS.ACMEName, w.TrustedProxies)
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s\ngot  %s\nwant %s", text, got, want)
		}
	}
}
