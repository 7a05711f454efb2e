package admission

import (
	"fmt"
	"testing"
	"time"

	"bellwether/cscf/eventrouter"
	"bellwether/cscf/sipmsg"
)

var began = time.Unix(1_800_000_000, 0)

func request(method string, call, number int) *sipmsg.Message {
	m := sipmsg.NewRequest(method, "sip:ims.test")
	m.Set(sipmsg.CallID, fmt.Sprint("call", call))
	m.Set(sipmsg.CSeq, fmt.Sprint(number, " ", method))
	return m
}

//test:long
func TestEveryRepeatIsKnownAndFewOthersAreTakenForOne(t *testing.T) {
	const n = 150_000 // as two cores let in
	r := new(Recent)
	for i := range n {
		r.Look(request("INVITE", i, 1), began).Admit()
	}
	repeats := func(number int, after time.Duration) (count int) {
		for i := range n {
			if r.Look(request("INVITE", i, number), began.Add(after)).Repeat {
				count++
			}
		}
		return count
	}
	if known, others, late := repeats(1, RepeatedFor), repeats(2, 0), repeats(1, RepeatedFor+time.Second); known != n || others > n/500 || late > 0 {
		t.Errorf("of %d each, %d repeats, %d others and %d that come too late count as repeats", n, known, others, late)
	}
}

func TestWhatFollowsARequestThatWasLetInGoesBeforeWhatIsNew(t *testing.T) {
	r := new(Recent)
	r.Look(request("INVITE", 0, 1), began).Admit()
	for _, method := range []string{"INVITE", "CANCEL", "ACK"} {
		for call, before := range []bool{true, false} {
			m := request(method, call, 1)
			if c := ClassOf(m, Proof{Entry: r.Look(m, began)}); c < eventrouter.Invite != before {
				t.Errorf("%s of call %d is of class %v", method, call, c)
			}
		}
	}
}
