package mediaserver

import (
	"errors"
	"testing"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/kv/kvtest"
)

//test:long
func TestTheRecordSaysThatAMailboxCouldSaveNothing(t *testing.T) {
	for name, failure := range map[string]struct{ get, put error }{
		"the disk is full":         {put: kv.ErrDiskFull},
		"the store cannot be read": {get: errors.New("down")},
	} {
		t.Run(name, func(t *testing.T) {
			p := startProxy(t, Config{})
			p.admin.Store.(*kvtest.Store).Fail(failure.get, failure.put)
			answer, _ := p.call(depositURI + target)
			bye := receive(t, p.requests)
			call := api.EndedCall{Missed: true, CallRecord: api.CallRecord{AnsweredBy: cdr.AnsweredBy(answer), Reason: cdr.ReasonOf(bye)}}
			if got := call.Result(); got != "missed, mailbox failed" {
				t.Errorf("the call reads %q after\n%s", got, bye.Bytes())
			}
		})
	}
}
