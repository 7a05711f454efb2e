package checkup

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
)

func TestIPsecIsCheckedWhereItIsOn(t *testing.T) {
	for _, tt := range []struct{ mode, interfaces, want string }{
		{"off", "", "[]"},
		{"on", "", "systemctl enable --now bellwether-esp.socket"},
		{"null", "bwesp0", "IP protocol 50"},
	} {
		got := fmt.Sprint(ipsecFindings([]api.Setting{{Name: "ipsec.mode", Value: tt.mode}}, strings.Fields(tt.interfaces)))
		if !strings.Contains(got, tt.want) {
			t.Errorf("%+v: %s", tt, got)
		}
	}
}
