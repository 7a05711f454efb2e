package frontproc

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/cscf/diameter"
	"bellwether/packaging/eventually"
)

func TestAUserOfAnOutsideHSSWhoIsNotStored(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const imsi = "001010000000001"
		n := start(t, Options{})
		w, _ := n.serving()
		for want, refusal := range map[string]rpc.Refusal{"name a handset by its IMSI": {}, "because UAA 5001": {At: time.Now(), Why: "UAA 5001"}} {
			w.answers(reply(rpc.UserReply{Refused: refusal}, rpc.CallsReply{}))
			var err error
			eventually.NoError(t, time.Minute, func() error {
				w.tell(rpc.Load, rpc.LoadMsg{Diameter: &diameter.Status{Peers: []diameter.PeerStatus{{Host: "hss", Role: "hss", State: diameter.Up}}}})
				if _, err = n.admin.User(t.Context(), imsi); err != nil && strings.Contains(err.Error(), want) {
					return nil
				}
				return err
			})
			refusedWith(t, err, api.NotFound, "sip:"+imsi+"@ims.test is not registered")
		}
	})
}
