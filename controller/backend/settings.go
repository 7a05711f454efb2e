package backend

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking"
	"bellwether/controller/failover/membership"
	"bellwether/controller/hub"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
	"bellwether/cscf/ipsec"
	"bellwether/cscf/rx"
	"bellwether/cscf/service/dialplan"
)

// settings are what an operator may set for the whole cluster.
var settings = append([]api.Setting{
	{Name: state.DrainSetting, Value: "", Text: "Maximum users per second, of each kind, moved off drained workers at re-registration; empty: no limit"},
	{Name: state.FillSetting, Value: "", Text: "Maximum users per second assigned to a worker that has fewer than the others; empty: no limit"},
	{Name: state.GivebackSetting, Value: "auto", Text: "auto: a group moves back after its worker has been healthy for a minute; manual: only by giveback"},
	{Name: state.PlacementSetting, Value: state.PlaceByMinUser, Text: "min-user: a new user gets the workers with the fewest users; arrival: those of the node where it registers"},
	{Name: state.RebalanceSetting, Value: "", Text: "Users per second moved at re-registration to a worker with over 10 % fewer users; empty: no rebalancing"},
	{Name: state.SpreadSetting, Value: strconv.Itoa(state.DefaultSpread), Text: "Maximum users per second moved at re-registration to the workers of a new node, or a new worker; 0: off"},
	{Name: state.TakeoversSetting, Value: strconv.Itoa(state.DefaultTakeovers), Text: "Automatic failovers of a group per hour, after which it is not given back automatically"},
	{Name: rx.RequiredSetting, Value: "off", Words: []string{"on", "off"}, Text: "on: a handset's call is ended if the PCRF gives it no voice bearer; off: it goes on, with an alarm"},
	{Name: membership.WaitSetting, Value: "on", Words: []string{"on", "off"}, Text: "on: the voter of two nodes serves after a start only when the other answers, or after a takeover"},
	{Name: ipsec.ModeSetting, Value: ipsec.Off, Words: []string{ipsec.Off, ipsec.On, ipsec.PreferNull}, Text: "on: a SIM must register with IPsec; null: the same without encryption, so that captures can be read"},
	{Name: ipsec.OptionalSetting, Value: "", Text: "IMSIs of the SIMs that may register without IPsec although ipsec.mode requires it; empty: none"},
	trunking.DSCPSetting,
	{Name: api.OffloadSetting, Value: api.OffloadAuto, Words: []string{api.OffloadAuto, api.OffloadOn, api.OffloadOff}, Text: "auto: the kernel forwards plain RTP where root has enabled bellwether-offload.socket; on: other nodes raise an alarm"},
	{Name: state.MediaPortsSetting, Value: state.DefaultMediaPorts, Text: "UDP ports of the media relay at each service address; a relayed phone takes four for each stream"},
	{Name: state.MediaPublicSetting, Value: "", Text: "Public addresses, for SIP and media, of nodes behind a 1:1 NAT, such as 10.0.0.1=203.0.113.5; empty: none"},
	trunking.RelaySetting,
	trunking.SRTPSetting,
	{Name: state.NATExpiresSetting, Value: strconv.Itoa(state.DefaultNATExpires), Text: "Longest registration, in seconds, of a phone on TLS or WebSocket, or on TCP behind a NAT; 0: no limit"},
	routing(state.ICSCF), routing(state.PCSCF), routing(state.SCSCF),
	{Name: state.TrustedPeersSetting, Value: "", Text: "Addresses and prefixes of application servers and other SIP peers, which may act as any user; empty: none"},
	{Name: state.TrustedServersSetting, Value: "", Text: "Application servers that are trusted peers while a criterion names them, as ifc add --trust lists them; empty: none"},
	{Name: dialplan.RingCallsSetting, Value: "off", Words: []string{"on", "off"}, Text: "on: the phones of the ring beside the cluster may use its dial plan and trunks, except for emergency calls"},
	{Name: dialplan.RingEmergencySetting, Value: "off", Words: []string{"on", "off"}, Text: "on: emergency calls that the ring's own trunks do not take leave by the cluster's, and show its location"},
}, trunking.Settings...)

// routing is the setting of how workers of a kind send.
func routing(k state.Kind) api.Setting {
	return api.Setting{
		Name: state.MethodSetting + string(k), Value: state.MethodOne,
		Text: "How " + strings.ToUpper(string(k)) + "s send to other nodes; one: through a front; two: directly from their own address, unencrypted",
	}
}

// inForce is the value of a setting, also where nobody has set it.
func inForce(st *state.State, name string) string {
	v, set := st.Setting(name)
	if i := slices.IndexFunc(settings, func(x api.Setting) bool { return x.Name == name }); !set && i >= 0 {
		return settings[i].Value
	}
	return v
}

func (s *Backend) Settings(context.Context) ([]api.Setting, error) {
	st := s.cfg.Controller.State()
	out := slices.Clone(settings)
	for i := range out {
		x := &out[i]
		*x = trunking.InForce(st, *x)
		if t, tried := st.Trial(x.Name); tried {
			x.Trial = &api.Trial{Old: cmp.Or(t.Old, x.Otherwise), Until: time.UnixMilli(t.Until).UTC(), By: t.By}
		}
	}
	return out, nil
}

// changes has the leader change a setting.
var changes = errand[settingChange, struct{}]{path: "/v1/setting", do: func(s *Backend, ctx context.Context, who string, c settingChange, _ func(api.PlanProgress)) (struct{}, error) {
	return struct{}{}, s.trials.change(ctx, who, c)
}}

func (s *Backend) Set(ctx context.Context, name, value string, was *string, within time.Duration) (api.Setting, error) {
	return s.change(ctx, settingChange{Name: name, Value: value, Was: was, Within: within})
}

func (s *Backend) EndTrial(ctx context.Context, name string, until time.Time, confirm bool) (api.Setting, error) {
	return s.change(ctx, settingChange{Name: name, Until: until, Confirm: confirm, RollBack: !confirm})
}

// parseSetting returns the value to store for one of settings.
func parseSetting(st *state.State, x api.Setting, value string) (string, error) {
	err := state.CheckMediaSetting(x.Name, value)
	switch {
	case x.Words != nil && value != "" && !slices.Contains(x.Words, value):
		err = fmt.Errorf("%.40q is not %s", value, strings.Join(x.Words, " or "))
	case x.Name == state.TrustedPeersSetting:
		_, err = state.ParsePeers(value)
	case x.Name == state.TrustedServersSetting:
		_, err = state.ParseServers(value)
	case x.Name == ipsec.OptionalSetting:
		err = ipsec.CheckOptional(value)
	}
	if err != nil {
		return "", err
	}
	return dialplan.ParseSetting(st, x.Name, value)
}

func (s *Backend) change(ctx context.Context, c settingChange) (_ api.Setting, err error) {
	i := slices.IndexFunc(settings, func(x api.Setting) bool { return x.Name == c.Name })
	if i < 0 {
		return api.Setting{}, api.Errorf(api.NotFound, "there is no setting %q", c.Name).Advise("list them with 'bellwether settings list'; other keys are in each node's configuration file")
	}
	if c.Value, err = parseSetting(s.cfg.Controller.State(), settings[i], c.Value); err != nil {
		return api.Setting{}, api.Errorf(api.Invalid, "setting %s: %v", c.Name, err)
	}
	// Whoever asked may be gone before it is done.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*hub.ProposeTimeout)
	defer cancel()
	before := s.cfg.Controller.State()
	_, err = changes.ask(ctx, s, c, func(api.PlanProgress) {})
	if err != nil {
		return api.Setting{}, err
	}
	s.settle(ctx)
	all, err := s.Settings(ctx)
	all[i].Notes = s.dialPlan().SettingNotes(ctx, c.Name, before)
	if c.Name == state.MediaPortsSetting && c.Value != "" {
		all[i].Notes = append(all[i].Notes, "run 'bellwether check' on each node: the range must not overlap the ports of voicemail, web calls or the kernel")
	}
	return all[i], err
}

// Record writes down what an operator changed. What is done stays done if that fails.
func (s *Backend) Record(ctx context.Context, what, target, detail string) {
	if err := s.audit(context.WithoutCancel(ctx), s.Caller(ctx), what, target, detail, string(api.Done)); err != nil {
		s.cfg.Log.Error("write the audit log", "what", what, "target", target, "err", err)
	}
}

// Audit checks what it returns and no more: a screen asks each second for what is new.
func (s *Backend) Audit(_ context.Context, since time.Time) (api.AuditLog, error) {
	st := s.cfg.Controller.State()
	out := api.AuditLog{Entries: []api.AuditEntry{}}
	asked := func(yield func(state.AuditEntry) bool) {
		begun := false
		for e := range st.Audit() {
			begun = begun || !time.UnixMilli(e.At).Before(since)
			if begun && !yield(e) {
				return
			}
		}
	}
	if err := state.VerifyAudit(asked); err != nil {
		out.Fault = strings.TrimPrefix(err.Error(), "verify audit log: ")
	}
	for e := range asked {
		out.Entries = append(out.Entries, api.AuditEntry{
			Seq: e.Seq, At: time.UnixMilli(e.At).UTC(), Who: e.Who, What: e.What, Target: e.Target, Reason: string(e.Reason), Detail: e.Detail, Result: e.Result, Hash: e.Hash,
		})
	}
	return out, nil
}

func (s *Backend) Acknowledge(ctx context.Context, key string, known bool) error {
	if known && !slices.ContainsFunc(s.cfg.Monitor.Alarms(time.Now()), func(a api.Alarm) bool { return alarm.Key(a) == key }) {
		return api.Errorf(api.NotFound, "there is no alarm %q", key).Advise("list them with 'bellwether alarm list'")
	}
	ack := state.AckAlarm{Key: key, At: time.Now().UnixMilli()}
	what := "alarm unack"
	if known {
		ack.By, what = s.Caller(ctx), "alarm ack"
	}
	if err := s.Propose(context.WithoutCancel(ctx), state.Command{AckAlarm: &ack}); err != nil {
		return err
	}
	s.Record(ctx, what, key, "")
	return nil
}
