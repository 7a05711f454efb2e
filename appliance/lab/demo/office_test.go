package demo

import (
	"net/netip"
	"strings"
	"testing"

	"bellwether/controller/provisioning"
	"bellwether/controller/provisioning/configtext"
)

func TestTheOfficeNamesNoOutsideHost(t *testing.T) {
	config, err := officeConfig(netip.MustParseAddrPort("127.0.0.4:5070"), "a password")
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	if err := configtext.Write(&text, config); err != nil {
		t.Fatal(err)
	}
	if got := text.String(); strings.Contains(got, "example.") || !strings.Contains(got, "127.0.0.4:5070") {
		t.Errorf("the demo applies\n%s", got)
	}
}

func TestTheInstructionsFitEightyColumns(t *testing.T) {
	account := provisioning.Account{User: newcomer, Password: provisioning.NewPassword(), Servers: []string{"127.0.0.1"}}
	for line := range strings.SplitSeq(briefInstructions(account), "\n") {
		if len(" "+line) > 80 {
			t.Errorf("a screen cuts %q", line)
		}
	}
}
