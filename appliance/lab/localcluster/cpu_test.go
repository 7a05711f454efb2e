package localcluster

import (
	"os"
	"testing"
)

func TestCPUCountsEvenASystemCall(t *testing.T) {
	before, _ := CPU(os.Getpid())
	if after, err := CPU(os.Getpid()); err != nil || after <= before {
		t.Errorf("%v, then %v, %v", before, after, err)
	}
}
