package demo

import "time"

const (
	slowCall      = 100 * time.Millisecond // of setup, without ringing
	slowTolerated = 40                     // more calls than the outage of a killed node delays
	slowPerStep   = 5
	maxSteps      = 4
)

// pace lowers the call rate on a machine that cannot carry it, where the nodes would
// otherwise starve and lose their leader. It counts slow calls, less the quick ones since.
type pace int

// after returns the pace after a call whose setup took this long.
func (p pace) after(setup time.Duration) pace {
	if setup > slowCall {
		return min(p+1, slowTolerated+maxSteps*slowPerStep)
	}
	return max(p-1, 0)
}

// stretch returns the interval to use in place of a nominal one.
func (p pace) stretch(interval time.Duration) time.Duration {
	return interval + interval*time.Duration(max(p-slowTolerated, 0))/slowPerStep
}
