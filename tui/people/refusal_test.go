package people

import (
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/viewtest"
)

func TestARegisteredUserShowsTheLastRefusal(t *testing.T) {
	src := cluster(t)
	st := newStage(t, src, NewUsers(nil))
	src.Registered[0].LastRefusal = &api.Refusal{At: st.c.Now.Add(-12 * time.Second), Cause: "the REGISTER has no Path\x1b[2J"}
	st.do(key("enter"))
	st.shows("registered, expires in", "Last refusal", "12 s ago, because the REGISTER has no Path")
	viewtest.Check(t, st.top(), st.c)
}
