package cli

import (
	"strings"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
)

// MD5 of 1001@example.test:example.test:secret and of 1001:example.test:secret, by md5sum.
const (
	extensionMD5      = "56465daeea3c5dac7679d4ea88107d1d"
	extensionShortMD5 = "c561b700074f3cd1b4b14b7f823fcdb7"
)

// nodeOfSchema runs subscriber commands at a node of the domain example.test, and
// returns the last subscriber that the node stored.
func nodeOfSchema(t *testing.T, schema int) (do func(stdin, line string) result, last *api.NewSubscriber) {
	last = new(api.NewSubscriber)
	socket := node(t, &admintest.Source{
		State: api.Status{Domain: "example.test"}, Release: api.Version{Schema: schema},
		Stored: func(s api.NewSubscriber) { *last = s },
	})
	return func(stdin, line string) result {
		t.Helper()
		return run(t, Hooks{}, stdin, append(strings.Fields("subscriber "+line), "--socket", socket)...)
	}, last
}

func wantSuffix(t *testing.T, r result, suffix string) {
	t.Helper()
	if r.code != OK || !strings.HasSuffix(r.out, suffix) {
		t.Errorf("got %+v, want output that ends with %q", r, suffix)
	}
}

func TestAShortNameIsOfTheHomeDomain(t *testing.T) {
	for _, name := range []string{"1001", "1001@example.test", "1001@EXAMPLE.Test"} {
		do, last := nodeOfSchema(t, api.ShortNameSchema)
		do("secret", "add "+name+" --password-stdin").is(t, "1001@example.test is stored with sip:1001@example.test\n", "", OK)
		if last.Realm != "example.test" || last.HA1.MD5 != extensionMD5 || last.ShortHA1.MD5 != extensionShortMD5 || last.ShortHA1.SHA256 == "" {
			t.Errorf("add %s: got the realm %s, or wrong hashes", name, last.Realm)
		}
		wantSuffix(t, do("", "show 1001"), "\nUser name for authentication: 1001 or 1001@example.test\n")
		do("", "remove 1001").is(t, "1001@example.test is removed, with sip:1001@example.test\n", "", OK)
	}
}

func TestAnIMPIMayBeginWithAPlus(t *testing.T) {
	do, _ := nodeOfSchema(t, api.ShortNameSchema)
	const impi = "+4930777@example.test"
	do("secret", "add +4930777 --password-stdin").is(t, impi+" is stored with sip:"+impi+"\n", "", OK)
	wantSuffix(t, do("", "show "+impi), " or "+impi+"\n")
	do("", "remove "+impi).is(t, impi+" is removed, with sip:"+impi+"\n", "", OK)
}

func TestANewPasswordEnablesTheShortName(t *testing.T) {
	do, last := nodeOfSchema(t, api.ShortNameSchema)
	wantSuffix(t, do("MD5="+extensionMD5, "add 1001 sip:1001@example.test tel:+4930777 --ha1-stdin"), "tel:+4930777\n")
	wantSuffix(t, do("", "show 1001"),
		"\nNo hash is stored for the user name 1001. Only a new password enables that name:\n  bellwether subscriber password 1001@example.test\n")

	do("secret", "password 1001").is(t, "", "bellwether: there is no terminal to ask for a password at; give --password-stdin\n", Usage)
	do("secret", "password 1001 --password-stdin").is(t, "the password of 1001@example.test is set\n", "", OK)
	if !last.Keep || len(last.Identities) != 2 || last.ShortHA1 != (api.Credentials{MD5: extensionShortMD5}) {
		t.Errorf("got %+v, want the identities, the SIM and the algorithm as before, with the short name's hash", *last)
	}
	wantSuffix(t, do("", "show 1001"), "1001 or 1001@example.test\n")
}

func TestTheIdentityOfAUSIM(t *testing.T) {
	const imsi, temporary = "001010123456789", "sip:001010123456789@example.test"
	keys := "K=" + strings.Repeat("1a", 16) + " OPc=" + strings.Repeat("2b", 16)
	for _, tt := range []struct{ name, identities, want string }{
		{"is barred", "sip:al@example.test !" + temporary, ""},
		{"is not the default identity", "sip:al@example.test " + temporary, ""},
		{"is missing", "sip:al@example.test",
			"a phone with only a USIM registers as " + temporary + ", which is not among the identities; for such a phone add '!" + temporary + "'\n"},
		{"is the default identity", "", "callees will see the IMSI; to hide it, give another identity and bar this one: '!" + temporary + "'\n"},
	} {
		do, _ := nodeOfSchema(t, api.ShortNameSchema)
		if r := do(keys, "add "+imsi+" "+tt.identities+" --aka-stdin"); r.code != OK || r.err != tt.want {
			t.Errorf("one that %s: got %+v, want the warning %q", tt.name, r, tt.want)
		}
	}
}
