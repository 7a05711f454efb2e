package frontproc

import (
	"testing"

	"bellwether/controller/api"
	"bellwether/media/relay/offload"
)

func TestOffloadFailsOnlyWhereItIsWanted(t *testing.T) {
	for _, c := range []struct {
		mode  string
		cause error
		want  string
	}{
		{"auto", errOffloadForbidden, "off"}, {"auto", errOffloadNoHelper, "off"}, {"off", errOffloadOff, "off"},
		{"on", errOffloadForbidden, "failed"}, {"on", errOffloadNoHelper, "failed"}, {"auto", offload.ErrHelperGone, "failed"},
	} {
		if got := offloadOutcome(c.mode, c.cause); got != (api.Offload{State: c.want, Cause: c.cause.Error()}) {
			t.Errorf("%s, %v: got %+v, want %s", c.mode, c.cause, got, c.want)
		}
	}
}
