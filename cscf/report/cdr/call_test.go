package cdr

import (
	"fmt"
	"testing"
	"time"
)

func TestADurationPrintsAsItsMilliseconds(t *testing.T) {
	if got := fmt.Sprint(Seconds(2619 * time.Millisecond)); got != "2.619" {
		t.Errorf("got %s", got)
	}
}
