//go:build integration || soak

package services

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/appliance/lab/phone"
	"bellwether/packaging/eventually"
)

//test:soak
func TestAServerThatRefusesConnectionsRaisesAnAlarm(t *testing.T) {
	c := start(t)
	server := c.host(peerHost).String() + ":5070"
	c.run(t, "ifc", "add", "--all", "--method", "REGISTER", "--server", "sip:"+server+";transport=tcp")
	alice := c.register(t, "alice", phone.Config{Proxy: c.Nodes[0].P()})
	eventually.NoError(t, hangTimeout, func() error {
		must(t, alice.Register(hangContext(t)))
		status, err := c.Nodes[1].Admin.Status(hangContext(t))
		if got := fmt.Sprint(status.Alarms); err == nil && !strings.Contains(got, "application_server_down:"+server) {
			err = fmt.Errorf("the alarms are %s", got)
		}
		return err
	})
}
