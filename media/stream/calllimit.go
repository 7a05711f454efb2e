package stream

import "bellwether/media/stream/udp"

// The calls that a service takes by default for each core.
const (
	WebCallsPerCore    = 500
	ServerCallsPerCore = 50 // of the media server
)

// CallLimit returns the default limit of a service's calls on this machine, which counts as
// two cores at least. It is at most what the ports from low to high allow; high 0 allows any.
func CallLimit(perCore int, low, high uint16) int {
	return callLimit(udp.Processors(), perCore, low, high)
}

func callLimit(cores, perCore int, low, high uint16) int {
	calls := max(cores, 2) * perCore
	if high == 0 {
		return calls
	}
	return min(calls, int(high-low)/2+1)
}
