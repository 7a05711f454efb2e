package directory

import (
	"bytes"
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/machine/cadence"
	"bellwether/controller/state"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver/kv"
)

// Beside a cluster, each pn worker has a gateway to the CSCFs. For the ring that is one more phone
// of each user who has none, and the last trunk.
const (
	gatewaysKey    = "gateways"             // shared: the []chord.Peer of the workers
	clusterPlanKey = dialPrefix + "cluster" // shared: a clusterPlan, unless that is zero
	clusterRecord  = "cluster"              // the name of the one record of each
)

// clusterPlan says which of a ring's calls the cluster's dial plan takes.
type clusterPlan struct {
	Calls     bool     `cbor:"1,keyasint,omitempty"`
	Emergency []string `cbor:"2,keyasint,omitempty"` // as they are dialled, if a trunk carries them
	HelpLines []string `cbor:"3,keyasint,omitempty"` // likewise, for dialplan.MatchesAny
}

// sharedRecord decodes the one record of a key, if it has one.
func sharedRecord[T any](dir *Directory, key string) (value T) {
	if dir.cfg.BesideCluster {
		for _, r := range dir.Shared(key) {
			_ = peers.Decoding.Unmarshal(r.Value, &value) // a damaged one says nothing
		}
	}
	return value
}

// withCluster says whether the cluster's dial plan is the last step of a decision of the ring's.
func (dir *Directory) withCluster(st *state.State, d dialplan.Decision, requestURI string) dialplan.Decision {
	plan, identity := sharedRecord[clusterPlan](dir, clusterPlanKey), dir.Identity(requestURI)
	u, _ := sipmsg.ParseURI(requestURI)
	number, ours := CountryCode.ReplaceAllString(u.User, "$1"), identity != "" || u.Scheme == "tel"
	switch {
	case d.Local != "" && (dialplan.Exists(st, dir.Identity(d.Local)) || dialplan.IsRouteGroup(st, dir.Identity(d.Local))):
	case d.Emergency || plan.Emergency != nil && sipmsg.Emergency(requestURI) || ours && slices.Contains(plan.Emergency, number):
		d.Emergency, d.Cluster = true, plan.Emergency != nil
	default:
		help := d.HelpLine || ours && len(d.Steps) == 0 && dialplan.MatchesAny(plan.HelpLines, number)
		d.Cluster = (plan.Calls || help && plan.Emergency != nil) && (d.Status == 0 || d.Reason == dialplan.ReasonNoRoute)
	}
	if d.Cluster {
		d.Local, d.Status, d.Reason = "", 0, ""
	}
	return d
}

// OfferCluster tells the ring of a cluster's gateways and of what its dial plan takes, until ctx
// ends. current is as for Provision; gateways returns the PNs of a state's workers.
func (dir *Directory) OfferCluster(ctx context.Context, current func() *state.State, gateways func(*state.State) []chord.Peer) {
	var last *state.State
	var due time.Time
	for cadence.Sleep(ctx, provisionInterval) {
		st := current()
		if st == nil || st == last && time.Now().Before(due) {
			continue
		}
		last, due = st, time.Now().Add(auditRetry)
		changes := changeSet{}
		changes.add(gatewaysKey, clusterRecord, gateways(st))
		changes.add(clusterPlanKey, clusterRecord, dir.planOf(st))
		for key, records := range changes {
			if have := dir.Shared(key); len(have) == 0 && records[0].Value == nil || len(have) == 1 && bytes.Equal(have[0].Value, records[0].Value) {
				delete(changes, key)
			}
		}
		if len(changes) > 0 {
			_ = dir.storePlan(ctx, changes) // it is repeated
		}
	}
}

// planOf returns the clusterPlan of a state, or nil.
func (dir *Directory) planOf(st *state.State) any {
	calls, sos := dialplan.RingUse(st)
	plan := clusterPlan{Calls: calls}
	if domain := dir.cfg.Home.Domain; sos {
		plan.Emergency = slices.DeleteFunc(dialplan.EmergencyForms(st, domain), func(number string) bool { return !dialplan.Emergency(st, "sip:"+number+"@"+domain) })
		plan.HelpLines = dialplan.HelpLineForms(st)
	}
	if !calls && len(plan.Emergency) == 0 {
		return nil
	}
	return plan
}

// ClusterKey has a record for each PN of the cluster, whose name is the PN's address.
const ClusterKey = "cluster"

const (
	// emergencyKey has one record: the emergency numbers of the cluster, separated by spaces.
	emergencyKey = "emergency"
)

// CountryCode matches a short number behind a country code, which some phones put before every number.
var CountryCode = regexp.MustCompile(`^\+\d{1,3}(\d{3})$`)

func (dir *Directory) ClusterEmergencyNumbers(ctx context.Context) (string, error) {
	records, err := dir.Get(ctx, emergencyKey)
	if err != nil || len(records) == 0 {
		return "", err
	}
	return string(records[0].Value), nil
}

// copyEmergencyNumbers stores the cluster's emergency numbers in the ring.
func (dir *Directory) copyEmergencyNumbers(ctx context.Context, st *state.State) error {
	want := strings.Join(dialplan.EmergencyForms(st, dir.cfg.Home.Domain), " ")
	if have, err := dir.ClusterEmergencyNumbers(ctx); err != nil || have == want {
		return err
	}
	record := kv.Record{Name: "numbers"}
	if want != "" {
		record.Value = []byte(want)
	}
	return dir.Put(ctx, emergencyKey, record)
}

// Network returns the ring as its dial plan sees it, with the trunks of DialPlan and without PNs.
func (dir *Directory) Network(sites dialplan.Sites) dialplan.Network {
	return dialplan.Network{
		Domain: dir.cfg.Home.Domain, Sites: sites, Cluster: sharedRecord[clusterPlan](dir, clusterPlanKey).Emergency,
		Decide: func(st *state.State, at dialplan.Sites, caller, requestURI string) (dialplan.Decision, []dialplan.Step) {
			return dir.DecideAt(st, at, caller, requestURI, "")
		},
	}
}

func (dir *Directory) DecideAt(st *state.State, sites dialplan.Sites, caller, requestURI, callID string) (dialplan.Decision, []dialplan.Step) {
	uri := dir.cfg.Home.Target(st, dir.InDomain(requestURI))
	d, withheld := sites.Outgoing(st, dir.cfg.Home.Domain, caller, uri, callID)
	if d.Local == uri {
		d.Local = requestURI
	}
	return dir.withCluster(st, d, uri), withheld
}

// Gateways returns the PNs that are workers of the cluster; nil if the ring is beside none.
func (dir *Directory) Gateways() []chord.Peer { return sharedRecord[[]chord.Peer](dir, gatewaysKey) }

// GatewaysUp returns the flows to those that are up, this PN's own first.
func (dir *Directory) GatewaysUp() (flows []flowtoken.Token) {
	for _, pn := range dir.Gateways() {
		if t := (flowtoken.Token{PN: pn, Transport: sipmsg.UDP, Conn: transport.ClusterConn}); pn == dir.self {
			flows = slices.Insert(flows, 0, t)
		} else if !dir.peers.Ring.IsDown(pn) {
			flows = append(flows, t)
		}
	}
	return flows
}
