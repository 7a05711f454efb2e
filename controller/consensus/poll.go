package consensus

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"

	"bellwether/controller/failover/membership"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
)

// Poll asks the other members, and returns the answers that arrive within a second, by node.
func (c *Controller) Poll() map[string]membership.Answer {
	answers := map[string]membership.Answer{}
	for _, a := range c.round(c.says()) {
		answers[a.Node] = membership.Answer{Leader: a.Leader, HasLog: a.Begun}
	}
	return withRejections(answers, c.cfg.Mesh, c.members())
}

// Rejections is what Poll would say, without asking, of the members whose handshake fails.
func (c *Controller) Rejections() map[string]membership.Answer {
	return withRejections(map[string]membership.Answer{}, c.cfg.Mesh, c.members())
}

// withRejections adds the members that have answered with a handshake that failed.
func withRejections(answers map[string]membership.Answer, m *mesh.Mesh, members []Member) map[string]membership.Answer {
	for _, other := range members {
		if _, answered := answers[other.Name]; !answered && m.Rejection(other.Name) != "" {
			answers[other.Name] = membership.Answer{Rejection: m.Rejection(other.Name)}
		}
	}
	return answers
}

// HasLog reports whether this member has received the whole cluster state.
func (c *Controller) HasLog() bool {
	own, err := readOwner(c.cfg.DataDir)
	return err == nil && !own.CatchingUp && c.founding.took.Load()
}

// Poll is Controller.Poll for a stopped node with the data directory dir. Its answers have verdicts.
func Poll(ctx context.Context, m *mesh.Mesh, dir, node string, members state.Membership) map[string]membership.Answer {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	have, err := readOwner(dir)
	own := foundingMsg{Node: node, Begun: err == nil && !have.Waiting, History: have.History, Fenced: have.Fenced, Reconfigured: members.Revision > 0}
	// The question names no history, so it makes nobody yield.
	question := foundingMsg{Node: node, Members: MembersOf(members), Reconfigured: own.Reconfigured}
	var mu sync.Mutex
	var wg sync.WaitGroup
	answers := map[string]membership.Answer{}
	for _, other := range question.Members {
		if other.Name == node {
			continue
		}
		wg.Go(func() {
			a, err := query(ctx, m, other, question)
			mu.Lock()
			defer mu.Unlock()
			if errors.Is(err, mesh.ErrRevoked) {
				answers[other.Name] = membership.Answer{Verdict: membership.Revoked}
			} else if err == nil {
				answers[other.Name] = membership.Answer{Leader: a.Leader, HasLog: a.Begun, Verdict: verdict(own, a)}
			}
		})
	}
	wg.Wait()
	return withRejections(answers, m, question.Members)
}

func query(ctx context.Context, m *mesh.Mesh, to Member, question foundingMsg) (a foundingMsg, err error) {
	_, err = askOnce(ctx, m, to, foundingPath, question, &a) // a refusal shows that the node is up, too
	a.Node = to.Name
	return a, err
}

// askOnce asks a member on a connection of its own, and reports whether the request was served.
func askOnce(ctx context.Context, m *mesh.Mesh, to Member, path string, question, into any) (served bool, err error) {
	body, err := cbor.Marshal(question)
	if err != nil {
		return false, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+to.Name+path, bytes.NewReader(body))
	if err != nil {
		return false, err
	}
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return m.Dial(ctx, to.Addr, to.Name, APIProtocol)
	}}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return false, err
	}
	defer func() { _ = resp.Body.Close() }()
	reply, err := io.ReadAll(io.LimitReader(resp.Body, maxReply))
	if err != nil || resp.StatusCode != http.StatusOK {
		return false, err
	}
	return true, replyMode.Unmarshal(reply, into)
}

// verdict is what would become of a stopped member that started and got this answer.
func verdict(own, other foundingMsg) membership.Verdict {
	_, member := other.Membership.Member(own.Node)
	if other.Membership.Revision == 0 { // nobody has joined, and the list of the configuration file has only controllers
		member = !own.Reconfigured || slices.ContainsFunc(other.Members, func(m Member) bool { return m.Name == own.Node })
	}
	rival := other.Begun && other.History != own.History
	switch {
	case other.Leader != "" && !member:
		return membership.Stranger
	case !own.Begun, rival && yields(own, other) == nil:
		return membership.Accepted
	case rival && own.History > other.History:
		return membership.Overruled
	case rival, other.Leader != "" && len(other.In) > 0 && !slices.Contains(other.In, own.Node):
		return membership.Outdated
	}
	return membership.Accepted
}

// onlyVoter reports whether the newest configuration of a log gives a node the only vote.
func onlyVoter(node string, logs raft.LogStore, snapshots raft.SnapshotStore) bool {
	var newest raft.SnapshotMeta
	if list, _ := snapshots.List(); len(list) > 0 { // the recovery reports what cannot be read
		newest = *list[0]
	}
	last, _ := logs.LastIndex()
	for i := last; i > newest.Index; i-- {
		var entry raft.Log
		if err := logs.GetLog(i, &entry); err == nil && entry.Type == raft.LogConfiguration {
			newest.Configuration = raft.DecodeConfiguration(entry.Data)
			break
		}
	}
	voters := slices.DeleteFunc(newest.Configuration.Servers, func(s raft.Server) bool { return s.Suffrage != raft.Voter })
	return len(voters) == 1 && voters[0].ID == raft.ServerID(node)
}
