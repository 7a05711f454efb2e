package calls

import (
	"testing"

	"bellwether/tui/viewtest"
)

func TestAKeyEndsTheSelectedCallAfterAQuestion(t *testing.T) {
	st := newStage(t, cluster(), New())
	st.do(viewtest.Press("d"))
	st.shows("This call ends for both parties", "→")
	viewtest.Golden(t, "hangup", st.top(), st.c)
	if st.do(viewtest.Press("enter")); st.said != "" {
		t.Errorf("Cancel is not the default: %q", st.said)
	}
	if st.do(viewtest.Press("d"), viewtest.Press("tab"), viewtest.Press("enter")); st.said != "ended calls: 1" {
		t.Errorf("after the confirmation it says %q", st.said)
	}
}
