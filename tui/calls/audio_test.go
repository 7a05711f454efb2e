package calls

import (
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestRelayedCallsShowTheirAudio(t *testing.T) {
	src := cluster()
	src.CallList = src.CallList[:3]
	src.CallList[0].Audio = api.Audio{JitterMS: 2, NoSoundFrom: "callee"}
	src.CallList[1].Audio = api.Audio{LossPercent: 6.5, JitterMS: 48, MOS: 3}
	src.Records[0].MOS, src.Records[0].NoSoundFrom = 4.4, "callee"
	st := newStage(t, src, New())
	explains := func() {
		t.Helper()
		st.shows("one-way")
		if _, lines := st.top().(view.Detailer).Detail(&st.c, 100, 30); !strings.Contains(strings.Join(lines, "\n"), "no sound from the callee, loss 0.0 %") {
			t.Errorf("the detail does not explain the one-way sound: %q", lines)
		}
	}
	st.shows("6.5%", "48ms", "3.0")
	explains()
	viewtest.Golden(t, "relayed", st.top(), st.c)
	st.do(viewtest.Press("e"))
	explains()
}
