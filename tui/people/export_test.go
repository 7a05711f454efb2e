package people

import (
	"os"
	"testing"
)

func TestSubscribersAreExportedToANewFile(t *testing.T) {
	src, _ := registry(t)
	t.Chdir(t.TempDir())
	st := newStage(t, src, NewSubscribers(nil))
	st.do(key("x"), key("enter"), key("enter"), key("enter"))
	const want = "impi,impus,realm,name,mailbox,email,caller_id,class,forward,forward_busy,forward_no_answer,forward_unreachable,also_ring,pickup_group," +
		"emergency_caller_id,networks,max_calls,max_minutes,ring,dnd,call_waiting,withhold,email_only\n" +
		"alice@example.org,sip:alice@example.org tel:+4930,example.org,,,,,,,,,,,,,,,,,,,,\n"
	if got, err := os.ReadFile("subscribers.csv"); string(got) != want {
		t.Errorf("the file has %q: %v", got, err)
	}
	st.do(key("x"), key("enter"), key("enter"), key("enter"))
	st.shows("already exists")
}
