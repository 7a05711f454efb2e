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

func TestAPickupSurvivesAFailoverAtAnyMessage(t *testing.T) {
	for _, call := range takenCalls() {
		for _, node := range victims[5:] {
			call.mayRedial = (call.taker == "carol") == (node.name == "node of the caller")
			call.office().sweepWith(t, node, call.play)
		}
	}
}
