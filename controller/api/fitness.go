package api

// Fitness is how well a node can serve, as it judges itself.
type Fitness struct {
	// Level is ok; warning; degraded, if it serves only registered phones, running calls and
	// emergency calls for certain; or failed.
	Level  string  `json:"level"`
	Faults []Fault `json:"faults,omitempty"` // at most one of a part, the worst first
	// SyncMS is how long its disk has lately taken to sync.
	SyncMS int64 `json:"sync_ms"`
	// ClockOffsetMS is how far its clock is ahead of those of the other nodes.
	ClockOffsetMS int64 `json:"clock_offset_ms"`
}

// Fault is what is wrong with a part of a node.
type Fault struct {
	Part  string `json:"part"` // link, disk, clock, front or worker
	Level string `json:"level"`
	Alarm string `json:"alarm,omitempty"` // the code of its alarm
	Text  string `json:"text"`
}
