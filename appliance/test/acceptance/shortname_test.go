//go:build integration || soak

package acceptance

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e"
	"bellwether/cscf/hss/digest"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// TestShortNamesWorkWhileANodeIsDown adds subscribers with the default settings, one
// of them with a controller down, and registers them with sipp under both user names.
//
//test:soak
func TestShortNamesWorkWhileANodeIsDown(t *testing.T) {
	t.Parallel()
	c := start(t, usual, nil)
	n := c.Node("n1")
	command := func(stdin string, args ...string) string {
		t.Helper()
		r := bellwether(t, stdin, append(args, "--socket", n.AdminSocket())...)
		if r.code != 0 || r.err != "" {
			t.Fatalf("bellwether %s: %+v", strings.Join(args, " "), r)
		}
		return r.out
	}
	users := []string{"1001", "+4930777"}
	for _, user := range users {
		e2e.AddSecrets(digest.HA1(digest.MD5, user, domain, password), digest.HA1(digest.SHA256, user, domain, password))
	}

	command(password, "subscriber", "add", users[0], "--password-stdin")
	c.Node("n3").Kill()
	eventually.Empty(t, soak.Timeout(10*time.Second), func() string {
		if st, err := n.Admin.Status(t.Context()); err != nil || st.Leader == "" || st.Leader == "n3" {
			return fmt.Sprintf("the leader is %q, %v", st.Leader, err)
		}
		return ""
	})
	command(password, "subscriber", "add", users[1]+"@"+strings.ToUpper(domain), "--password-stdin")

	at := freshNet()
	for i, user := range users {
		impi := user + "@" + domain
		for _, name := range []string{user, impi} {
			sippJob{
				scenario: "register.xml", at: netip.AddrPortFrom(at(i+1), 5060), to: n.P(), calls: 1, rate: 1,
				rows: [][]string{{user, "[authentication username=" + name + " password=" + password + "]", "600"}},
			}.start(t).finish(t)
			for _, tt := range []struct{ line, want string }{
				{"subscriber show", user + " or " + impi},
				{"user show", "sip:" + impi},
				{"call trace --user", "registration  sip:" + impi},
			} {
				if out := command("", append(strings.Fields(tt.line), name)...); !strings.Contains(out, tt.want) {
					t.Errorf("%s %s: got\n%s\nwant %q in it", tt.line, name, out, tt.want)
				}
			}
		}
	}
	for _, name := range []string{users[0], users[1] + "@" + domain} {
		if out := command("", "subscriber", "remove", name); !strings.Contains(out, " is removed") {
			t.Errorf("subscriber remove %s: got %q", name, out)
		}
	}
}
