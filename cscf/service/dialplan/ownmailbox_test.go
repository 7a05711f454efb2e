package dialplan

import (
	"testing"

	"bellwether/controller/state"
)

func TestThePublicNumberOfAMailboxIsNotCalledOverATrunk(t *testing.T) {
	st := cluster(t, "DE", world,
		state.Route{Incoming: true, Match: "+4930555020", Mailbox: "sip:21@ims.test"},
		state.Route{Incoming: true, Match: "+4930555021", Users: []string{bob}},
		state.Route{Incoming: true, Match: "+4930555021", Mailbox: "sip:21@ims.test", Priority: 1},
		state.Route{Incoming: true, Match: "+4930555098", Mailbox: "sip:*98@ims.test"})
	expect(t, st, map[string]string{"030555020": "sip:*9721@ims.test", "030555021": bob, "030555098": "a +4930555098"})
}
