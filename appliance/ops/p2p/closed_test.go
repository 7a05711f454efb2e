package p2p

import (
	"strings"
	"sync"
	"testing"
	"time"

	builtin "bellwether/appliance/lab/phone"
	"bellwether/cscf/sipmsg"
)

func TestAPhoneWhoseConnectionHasClosedIsShownSo(t *testing.T) {
	simulateWAN(t, 2, func(t *testing.T, w *wan) {
		ring := w.pns
		_, err := ring[0].SetPassword(t.Context(), "1001", password)
		must(t, err)
		desk, err := builtin.New(builtin.Config{
			Machine: ring[1].Machine, AOR: "sip:1001@" + domain, Password: password, Domain: domain, Proxy: ring[1].SIP(), LocalIP: ring[1].Address, Port: 5070, Transport: sipmsg.TCP,
		})
		must(t, err)
		unplug := sync.OnceFunc(desk.Close)
		defer unplug()
		must(t, desk.Register(t.Context()))
		for _, closed := range []bool{false, true} {
			if closed {
				unplug()
			}
			time.Sleep(time.Second)
			if u, err := adminOf(t, ring[0]).User(t.Context(), "1001"); err != nil || strings.Contains(u.Contacts[0].Flow, "closed") != closed {
				t.Errorf("closed is %v, and the user %+v, %v", closed, u, err)
			}
		}
	})
}
