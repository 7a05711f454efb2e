package monitor

import (
	"cmp"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
	"bellwether/cscf/diameter"
)

var (
	descPeerUp         = prometheus.NewDesc("bellwether_diameter_peer_up", "1 while a Diameter peer is up at any node; a PCRF, at every node.", []string{"peer", "role"}, nil)
	descPeerRequests   = prometheus.NewDesc("bellwether_diameter_requests_total", "Cx or Rx requests sent to a peer or received from it.", []string{"node", "peer", "direction"}, nil)
	descPeerUnanswered = prometheus.NewDesc("bellwether_diameter_unanswered_total", "Cx or Rx requests to a peer that got no valid answer.", []string{"node", "peer"}, nil)
	descPeerInvalid    = prometheus.NewDesc("bellwether_diameter_invalid_total", "Messages of a peer that were malformed, misrouted or not allowed.", []string{"node", "peer"}, nil)
	descPeerRefused    = prometheus.NewDesc("bellwether_diameter_refused_total", "Incoming Diameter connections that were not admitted.", []string{"node"}, nil)
)

// DiameterPeer is a peer as the cluster sees it: the state at one node, and the
// counters of all.
type DiameterPeer struct {
	diameter.PeerStatus
	Node string
}

// DiameterPeers merges the reports of the worker processes. A peer's state is that at
// a node where it is up, or else at the node that connects to it. A PCRF is listed
// for each node, since each needs its own connection.
func DiameterPeers(reports map[string]rpc.LoadMsg) (peers []DiameterPeer) {
	rank := func(p DiameterPeer) int {
		return slices.Index([]bool{p.State == diameter.Up, p.Dialled && reports[p.Node].Diameter.Connecting, p.Error != "", true}, true)
	}
	for _, node := range slices.Sorted(maps.Keys(reports)) {
		for _, status := range cmp.Or(reports[node].Diameter, new(diameter.Status)).Peers {
			p := DiameterPeer{status, node}
			i := slices.IndexFunc(peers, func(known DiameterPeer) bool { return known.Host == p.Host })
			if i < 0 || p.Role == "pcrf" {
				peers = append(peers, p)
				continue
			}
			best := &peers[i]
			if rank(p) < rank(*best) {
				*best, p = p, *best
			}
			best.Sent += p.Sent
			best.Received += p.Received
			best.Unanswered += p.Unanswered
			best.Invalid += p.Invalid
		}
	}
	return peers
}

// worstPeers is DiameterPeers with each PCRF once, at the first node where it is not up.
func worstPeers(reports map[string]rpc.LoadMsg) (peers []DiameterPeer) {
	for _, p := range DiameterPeers(reports) {
		if i := slices.IndexFunc(peers, func(known DiameterPeer) bool { return known.Host == p.Host }); i < 0 {
			peers = append(peers, p)
		} else if peers[i].State == diameter.Up {
			peers[i] = p
		}
	}
	return peers
}

func diameterAlarms(reports map[string]rpc.LoadMsg) (out []api.Alarm) {
	hssNode, hssUp := "", false
	for _, p := range worstPeers(reports) {
		if p.Role == "hss" {
			hssNode, hssUp = p.Node, hssUp || p.State == diameter.Up
		}
		if p.State != diameter.Up {
			out = append(out, alarm.DiameterPeerDown.Alarm(p.Host, p.Node, "Diameter peer "+p.Host+" is down: "+cmp.Or(p.Error, "no connection yet")))
		}
	}
	if hssNode != "" && !hssUp {
		out = append(out, alarm.HSSUnreachable.Alarm("", hssNode, "no peer of the outside HSS is up"))
	}
	for _, node := range slices.Sorted(maps.Keys(reports)) {
		if d := reports[node].Diameter; d != nil && d.BearerFailure != "" {
			out = append(out, alarm.BearerFailed.Alarm(node, node, d.BearerFailure))
		}
	}
	return out
}

func collectDiameter(ch chan<- prometheus.Metric, reports map[string]rpc.LoadMsg) {
	counter := func(d *prometheus.Desc, n uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
	}
	for _, p := range worstPeers(reports) {
		ch <- prometheus.MustNewConstMetric(descPeerUp, prometheus.GaugeValue, number(p.State == diameter.Up), p.Host, p.Role)
	}
	for node, r := range reports {
		if r.Diameter == nil {
			continue
		}
		counter(descPeerRefused, r.Diameter.Refused, node)
		for _, p := range r.Diameter.Peers {
			counter(descPeerRequests, p.Sent, node, p.Host, "sent")
			counter(descPeerRequests, p.Received, node, p.Host, "received")
			counter(descPeerUnanswered, p.Unanswered, node, p.Host)
			counter(descPeerInvalid, p.Invalid, node, p.Host)
		}
	}
}
