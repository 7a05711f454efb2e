package pnadmin

import (
	"context"
	"net/netip"
	"time"

	"bellwether/controller/api"
)

func lacks(what, instead string) error {
	return api.Errorf(api.Unsupported, "a ring has no %s", what).Advise(instead)
}

const seeModes = "docs/start/modes.md says what a cluster has beyond it"

var (
	errRemote   = lacks("remote access", "run the commands on the machine of a PN")
	errHistory  = lacks("history of rates or incidents", "use the metrics of the PNs")
	errAudit    = lacks("audit log", "see the logs of the PNs")
	errWorkers  = lacks("workers, controllers or failovers", "its PNs are in 'bellwether pn list'")
	errBans     = lacks("list of bans", "each PN limits floods by itself; block an address in the firewall")
	errWebCalls = lacks("web calls", seeModes)
	errHSS      = lacks("outside HSS", seeModes)
	errSMS      = lacks("SMS centre", seeModes)
	errCriteria = lacks("filter criteria", seeModes)
	errUpgrade  = lacks("coordinated upgrade", "upgrade and restart one PN at a time")
	errToken    = lacks("cluster token", "run 'bellwether pn token'")
	errReload   = lacks("reload", "restart the PN after a change of its pn.json")
	errTrial    = lacks("settings on trial", "set the value without a time to confirm it")
)

// lacking answers the routes that a ring lacks.
type lacking struct{}

func (l lacking) FilterCriteria() api.IFCSource { return l }
func (l lacking) Missed() api.MissedCallSource  { return l }
func (l lacking) SMS() api.SMSSource            { return l }

func (lacking) ListSMS(context.Context, api.SMSQuery) (none api.SMSPage, _ error) {
	return none, errSMS
}
func (lacking) CancelSMS(context.Context, uint64) (none api.SMSCancellation, _ error) {
	return none, errSMS
}
func (lacking) SendSMS(context.Context, api.NewSMS) (none api.SMS, _ error) { return none, errSMS }

func (lacking) Grants(context.Context) (none []api.Grant, _ error) { return none, errRemote }
func (lacking) Grant(context.Context, api.Grant) error             { return errRemote }
func (lacking) Revoke(context.Context, string) error               { return errRemote }

func (lacking) History(context.Context, time.Time) (none api.History, _ error) {
	return none, errHistory
}
func (lacking) Archive(context.Context, string) (none api.Archive, _ error) { return none, errHistory }
func (lacking) Incidents(context.Context) (none []api.Incident, _ error)    { return none, errHistory }

func (lacking) Workers(context.Context) (none []api.Worker, _ error)      { return none, errWorkers }
func (lacking) Worker(context.Context, string) (none api.Worker, _ error) { return none, errWorkers }
func (lacking) Plan(context.Context, api.PlanRequest) (none api.Plan, _ error) {
	return none, errWorkers
}
func (lacking) RunPlan(context.Context, api.PlanRun, func(api.PlanProgress)) (none api.PlanResult, _ error) {
	return none, errWorkers
}

func (lacking) Bans(context.Context) (none api.BanList, _ error)           { return none, errBans }
func (lacking) AddBan(context.Context, api.NewBan) (none api.Ban, _ error) { return none, errBans }
func (lacking) RemoveBan(context.Context, netip.Prefix) (none api.Unban, _ error) {
	return none, errBans
}

func (lacking) WebCalls(context.Context) (none api.WebCallStatus, _ error) { return none, errWebCalls }
func (lacking) CheckWebCalls(context.Context, api.WebCheck) (none []api.WebFinding, _ error) {
	return none, errWebCalls
}
func (lacking) EndWebCall(context.Context, string) (none api.WebCallStatus, _ error) {
	return none, errWebCalls
}
func (lacking) AgentGroups(context.Context) (none []api.AgentGroup, _ error) {
	return none, errWebCalls
}
func (lacking) AgentGroup(context.Context, string) (none api.AgentGroup, _ error) {
	return none, errWebCalls
}
func (lacking) PutAgentGroup(context.Context, api.AgentGroup, bool) error { return errWebCalls }
func (lacking) RemoveAgentGroup(context.Context, string) error            { return errWebCalls }
func (lacking) MissedCalls(context.Context, api.MissedCallQuery) (none api.MissedCallPage, _ error) {
	return none, errWebCalls
}
func (lacking) MissedCall(context.Context, string) (none api.MissedCall, _ error) {
	return none, errWebCalls
}
func (lacking) MarkMissedCalls(context.Context, api.MissedCallMark) (none []api.MissedCall, _ error) {
	return none, errWebCalls
}

func (lacking) HSSPeers(context.Context) (none api.HSSPeers, _ error) { return none, errHSS }
func (lacking) ProbeHSS(context.Context, string, string) (none api.HSSProbe, _ error) {
	return none, errHSS
}

func (lacking) Upgrade(context.Context, api.Upgrade) error { return errUpgrade }

func (lacking) Audit(context.Context, time.Time) (none api.AuditLog, _ error) { return none, errAudit }

func (lacking) EndTrial(context.Context, string, time.Time, bool) (none api.Setting, _ error) {
	return none, errTrial
}

func (lacking) CreateJoinToken(context.Context, api.JoinTokenRequest) (none api.JoinToken, _ error) {
	return none, errToken
}

func (lacking) Reload(context.Context) (none api.Reload, _ error) { return none, errReload }

func (lacking) IFCs(context.Context, api.IFCOwner, string) (none api.IFCList, _ error) {
	return none, errCriteria
}
func (lacking) AddIFC(context.Context, api.NewIFC) (none api.IFCChange, _ error) {
	return none, errCriteria
}
func (lacking) RemoveIFC(context.Context, api.IFCRemoval) (none api.IFCChange, _ error) {
	return none, errCriteria
}
func (lacking) ImportIFC(context.Context, api.IFCImport) (none api.IFCChange, _ error) {
	return none, errCriteria
}
func (lacking) ExportIFC(context.Context, api.IFCOwner) (none api.IFCExport, _ error) {
	return none, errCriteria
}
func (lacking) CheckIFC(context.Context, api.IFCQuery) (none api.IFCCheck, _ error) {
	return none, errCriteria
}
