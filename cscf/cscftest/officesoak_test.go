//go:build soak

package cscftest_test

import "testing"

func TestEachServiceSurvivesAFailoverAtAnyMessage(t *testing.T) {
	for _, call := range officeCalls() {
		for _, node := range victims[5:] {
			call.sweep(t, node)
		}
	}
}
