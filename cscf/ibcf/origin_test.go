package ibcf

import (
	"strings"
	"testing"
)

func TestARepeatedAnswerDoesNotSetTheVersionBack(t *testing.T) {
	var o origin
	for _, version := range []string{"1", "2", "1"} { // the answer, a hold, and the answer again
		o.apply([]byte("v=0\r\no=- 7 " + version + " IN IP4 192.0.2.1\r\n"))
	}
	o.Rewrite = true
	if got := string(o.apply([]byte("v=0\r\no=- 9 1 IN IP4 192.0.2.2\r\n"))); !strings.Contains(got, "o=- 7 3 IN IP4 192.0.2.1") {
		t.Errorf("after a transfer, the trunk gets %q", got)
	}
}
