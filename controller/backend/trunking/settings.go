package trunking

import (
	"strconv"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// Settings are those of the dial plan, with their defaults.
var Settings = []api.Setting{
	{Name: state.CountrySetting, Value: "", Text: "The country whose number forms and emergency numbers apply, such as DE or US"},
	{Name: state.AreaCodeSetting, Value: "", Text: "The area code of numbers that are dialled without one; empty: users must dial it"},
	{Name: state.ClassSetting, Value: state.ClassNational, Text: "What users without their own class may call over trunks"},
	{Name: state.EmergencySetting, Value: "", Text: "Emergency numbers beside those of the country; the first also takes calls to urn:service:sos"},
	{Name: dialplan.CorrectionsSetting, Value: "", Text: "Corrections to the emergency numbers of the country, such as ambulance=155,help=156,none=151"},
	{Name: dialplan.NoEmergencySetting, Value: "", Text: "Sites that are meant to have no trunk for emergency calls, and raise no alarm: all, or some PNs"},
	{Name: state.BurstSetting, Value: strconv.Itoa(state.DefaultBurst), Text: "International calls within 10 minutes that raise an alarm; 0: no alarm"},
	{Name: state.MaxCallsSetting, Value: "0", Text: "Outside calls that a user without an own limit may have at once; 0: no limit"},
	{Name: state.MaxMinutesSetting, Value: "0", Text: "Minutes after which an outside call of a user without an own limit is ended; 0: no limit"},
}

// The settings of the media relay that a ring has, too.
var (
	DSCPSetting  = api.Setting{Name: state.MediaDSCPSetting, Value: strconv.Itoa(state.DefaultDSCP), Text: "DSCP of the audio that the relay, voicemail and web calls send; 0: no priority"}
	RelaySetting = api.Setting{Name: state.MediaRelaySetting, Value: state.RelayNAT, Text: "Which phones have their media relayed; nat: those behind a NAT; always; never"}
	SRTPSetting  = api.Setting{Name: state.MediaSRTPSetting, Value: state.SRTPEndToEnd, Text: "end-to-end: SRTP passes unchanged; optional, tls: the relay converts SRTP and RTP for all phones, or those on TLS"}
)

// InForce gives a setting that has its default the value of a state, and the possible ones.
func InForce(st *state.State, x api.Setting) api.Setting {
	if values, ok := state.SettingValues(x.Name); ok {
		x.Words, x.Low, x.High = values.Words, values.Low, values.High
	}
	value, set := st.Setting(x.Name)
	if x.Otherwise, x.Default = x.Value, !set; set {
		x.Value = value
	}
	return x
}
