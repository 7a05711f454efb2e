// Package chain draws chains of an office's actions, and says what its users expect of each: who
// rings, who hears whom, and what is listed and stored afterwards.
//
// It imports nothing of the product, and knows no SIP. A Stage carries the actions out, in the
// simulation or with real phones.
//
// A chain is a Script, whose text is meant to be read. An action that is not possible when its turn
// comes is skipped, so any line of a script may be dropped. The model has a clock: a ring time ends
// within an interval, and no action or check falls into one.
//
// Play stops at the first difference, and returns it.
package chain
