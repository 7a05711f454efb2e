//go:build soak

package chaos

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"bellwether/appliance/lab/localring"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

// wantHangAlarm waits for the alarm which says that a process was restarted because it hung.
func wantHangAlarm(t *testing.T, admin *api.Client, process string) {
	t.Helper()
	eventually.NoError(t, callTimeout, func() error {
		st, err := admin.Status(t.Context())
		says := func(a api.Alarm) bool { return a.Code == "child_crashed:"+process && strings.Contains(a.Text, "hung") }
		if err == nil && !slices.ContainsFunc(st.Alarms, says) {
			return fmt.Errorf("the alarms are %+v, want that the %s process hung", st.Alarms, process)
		}
		return err
	})
}

// TestBaresipOutlastsAHangOfALoneNode dials 112 while a process hangs and a relayed call runs.
func TestBaresipOutlastsAHangOfALoneNode(t *testing.T) {
	for isolation, processes := range map[string][]string{"process": {"front", "worker"}, "none": {"front"}} {
		t.Run("isolation "+isolation, func(t *testing.T) {
			s := openSite(t, siteOptions{nodes: 1, isolation: isolation})
			s.set(state.MediaRelaySetting, state.RelayAlways)
			n := s.Nodes[0]
			alice, bob, caller := s.startSoftphone(0, n), s.startSoftphone(1, n), s.startSoftphone(2, n)
			alice.Send(t, "dial", bob.user)
			alice.talksWith(bob)
			for _, process := range processes {
				s.must(signal(n.Processes(process), syscall.SIGSTOP))
				caller.Send(t, "dial", "112")
				wantHangAlarm(t, n.Admin, process)
				caller.hears(emergencyHz)
				caller.Send(t, "hangup", "")
				alice.talksWith(bob)
			}
			alice.hangUp(bob)
		})
	}
}

func TestBaresipOutlastsAHangOfAPN(t *testing.T) {
	lan := netns.NewLAN(t, [3]byte{10, 92, 0})
	pn := &localring.PN{Binary: e2e.Binary(t), Prefix: lan.NewHost(t, 1).Prefix(), Flags: []string{"--address", lan.Addr(1).String()}}
	pn.Dir = e2e.Dir(t)
	must := (&bed{TB: t}).must
	must(pn.Found(domain))
	defer func() {
		if err := pn.Stop(); err != nil || t.Failed() {
			t.Errorf("the PN has stopped with %v:\n%s", err, pn.LogTail())
		}
	}()
	var phones []*softphone
	for i := range 2 {
		_, err := pn.SetPassword(t.Context(), softphoneUser(i), password)
		must(err)
		phones = append(phones, startSoftphone(t, lan, i, lan.Addr(1).String()))
	}
	alice, bob := phones[0], phones[1]

	must(syscall.Kill(pn.ServingPID(), syscall.SIGSTOP))
	alice.Send(t, "dial", bob.user)
	alice.talksWith(bob)
	admin, err := pn.Admin(t.Context())
	must(err)
	defer admin.Close()
	wantHangAlarm(t, admin, "pn")
	alice.hangUp(bob)
}
