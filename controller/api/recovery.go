package api

// Recovery is the way back into service that fits the state of a node and its cluster.
type Recovery struct {
	// Action is takeover, forced-failover, serve-alone, keep-state, recover-log or rejoin, which the plan's
	// steps carry out; or none, unconfirmed, wait, start, choose, repair, restore or join, which leave it to Next.
	Action string `json:"action"`
	// Reason is what was found.
	Reason string `json:"reason"`
	// Off are the nodes that the plan assumes to be switched off or, in keep-state and rejoin, whose changes it discards. It runs only with their names.
	Off []string `json:"off,omitempty"`
	// Next is what the operator has to do, after the steps if there are any.
	Next []string `json:"next,omitempty"`
}

// The actions of a Recovery.
const (
	RecoverByTakeover  = "takeover"        // as ClusterTakeover
	RecoverByFailover  = "forced-failover" // of every group without service
	RecoverAlone       = "serve-alone"     // as WorkerServeAlone
	RecoverByKeeping   = "keep-state"      // of differing cluster states, the leader's stays
	RecoverFromLog     = "recover-log"     // a stopped node continues as the only voter
	RecoverByRejoin    = "rejoin"          // a stopped node sets its data aside, and copies the cluster's
	RecoverNothing     = "none"            // every group has service, and the probes agree
	RecoverUnconfirmed = "unconfirmed"     // the same, but the servers that would send the probes are down
	RecoverByWaiting   = "wait"
	RecoverByStart     = "start"   // a node
	RecoverByRepair    = "repair"  // the network or a trunk
	RecoverByChoice    = "choose"  // one of differing cluster states, or of two machines of one node
	RecoverByRestore   = "restore" // a backup
	RecoverByJoin      = "join"    // with a new token
)
