package main

import "fmt"

// operation is what is done again and again.
type operation string

const (
	registration operation = "registration"
	refresh      operation = "refresh"
	call         operation = "call"
)

// load is an operation at a rate, a second.
type load struct {
	operation
	rate int
}

func (l load) String() string { return fmt.Sprintf("%s at %d/s", l.operation, l.rate) }

const (
	talkers = 1000 // phones that call; as many are called
	warming = 200  // operations before it counts
)

// jobs are what sipp does of a load, in this order. The last one counts.
func (l load) jobs(register string, seconds int) []job {
	n, caller, setupRate := l.rate*seconds, "caller.xml", 700
	if register == digestRegister {
		caller, setupRate = "digest_caller.xml", pnRate
	}
	switch l.operation {
	case registration:
		return []job{
			{scenario: register, port: callerPort, first: n, phones: warming, rate: warming, times: warming},
			{scenario: register, port: callerPort, phones: n, rate: l.rate, times: n},
		}
	case refresh:
		return []job{
			{scenario: register, port: callerPort, phones: n, rate: setupRate, times: n},
			{scenario: register, port: callerPort, phones: n, rate: l.rate, times: n},
		}
	}
	return []job{
		{scenario: register, port: callerPort, phones: talkers, rate: setupRate, times: talkers},
		{scenario: register, port: calleePort, first: talkers, phones: talkers, rate: setupRate, times: talkers},
		{scenario: "callee.xml", port: calleePort, first: talkers, phones: talkers},
		{scenario: caller, port: callerPort, phones: talkers, rate: warming, times: warming},
		{scenario: caller, port: callerPort, phones: talkers, rate: l.rate, times: n},
	}
}
