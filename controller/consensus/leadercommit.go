package consensus

import "github.com/hashicorp/raft"

// limitCommit lowers a request's leaderCommit to the index of its last entry, as the follower
// should (Raft paper, figure 2). That of hashicorp/raft takes the end of its own log instead,
// and would apply a deposed leader's entries that the request does not reach.
func limitCommit(a *raft.AppendEntriesRequest) {
	a.LeaderCommitIndex = min(a.LeaderCommitIndex, a.PrevLogEntry+uint64(len(a.Entries)))
}
