package rpc

// Unknown reports whether the reply is from version 0.2.0, which names no groups.
func (s Served) Unknown() bool { return s.Groups == nil }
