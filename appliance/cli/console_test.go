package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/trust/sshkey"
)

func TestConsoleShowsWhoMayLogIn(t *testing.T) {
	dir := t.TempDir()
	file, keys := filepath.Join(dir, "n1.yaml"), filepath.Join(dir, "authorized_keys")
	text := "node: {name: n1, data_dir: %q}\ncluster: {address: 127.0.0.1:7400, controllers: [{name: n1, address: 127.0.0.1:7400}]}\nsip: {domain: example.test, address: 127.0.0.1}\n"
	write := func(file, text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(file, fmt.Sprintf(text, dir))
	run(t, Hooks{}, "", "console", "-c", file).is(t,
		"Listens at  disabled; set console.listen in the configuration, then restart the node\nHost key    none yet; it is generated when the console first starts\nPeople      "+keys+"\n",
		"bellwether: all logins are refused: there is no "+keys+"; write a line into it for each person, such as environment=\"ROLE=operator\" ssh-ed25519 AAAA... alice\n", OK)

	write(file, fmt.Sprintf(text, dir)+"console: {listen: 127.0.0.1:2222}\n")
	if _, err := sshkey.Host(dir); err != nil {
		t.Fatal(err)
	}
	host, err := sshkey.HostFingerprint(dir)
	if err != nil {
		t.Fatal(err)
	}
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"
	write(keys, `environment="ROLE=operator" `+key+" alice\n"+`from="10.0.0.1" `+key+" bob\n")
	r := run(t, Hooks{}, "", "console", "-c", file)
	if want := "Listens at  127.0.0.1:2222\nHost key    " + host + "\nPeople      " + keys + "\n\nNAME   ROLE      KEY\nalice  operator  SHA256:"; !strings.HasPrefix(r.out, want) || strings.Contains(r.out, "\nbob") {
		t.Errorf("got %s, want %s", r.out, want)
	}
	if !strings.Contains(r.err, keys+`:2: the option "from" is unknown`) {
		t.Errorf("on standard error: %s", r.err)
	}
	if r := run(t, Hooks{}, "", "console", "--json", "-c", file); !strings.Contains(r.out, `"role": "operator"`) || r.code != OK {
		t.Errorf("%+v", r)
	}
}
