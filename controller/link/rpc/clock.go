package rpc

import "time"

// OwnClock converts a time of a message to the receiver's clock. sent is what the sender's clock
// showed, or 0 if it did not say. All are in Unix milliseconds; 0 stays 0.
func OwnClock(t, sent int64) int64 {
	const maxDelay = 2000 // a smaller difference is the way of the message
	ahead := time.Now().UnixMilli() - sent
	if t == 0 || sent == 0 || max(ahead, -ahead) < maxDelay {
		return t
	}
	return t + ahead
}
