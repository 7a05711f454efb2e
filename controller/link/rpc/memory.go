package rpc

import "runtime/metrics"

// Memory is what this process has from the system, in bytes: its heap, its
// stacks, and what the runtime keeps beside them.
func Memory() uint64 {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64() - s[1].Value.Uint64()
}
