package check

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/state"
)

// reached says whether the call got to a phone.
func (r result) reached(what string) finding {
	name := nameOf(r.uri)
	rangOut := r.Rang && r.Refusal.Cause != noRoute && r.Refusal.Cause != subscriberAbsent && r.lasted > minRing
	switch {
	case r.Fault != "" && !r.Answered:
		return failed(what, name+" was not called: "+r.Fault, "see the node's log")
	case r.Ended && !r.Answered && (!rangOut || r.Refusal.noCodec()), !r.Trying:
		return refusal(what, name, r.Refusal)
	case !r.Rang && !r.Early && !r.Answered:
		return failed(what, "the server takes the call to "+name+", but no phone rings", "check that the phone is on, and that the PBX reaches it")
	case r.noG711:
		return warning(what, name+" takes no G.711, so its audio was not tried, and visitors behind a strict firewall cannot call it", "allow PCMU or PCMA at the PBX and in webcall.codecs")
	case r.Answered && !r.Rang:
		return ok(what, name+" answers without ringing, as a queue or a mailbox does")
	case r.Answered:
		return ok(what, name+" answers")
	case r.Rang:
		return ok(what, name+" rings")
	}
	return warning(what, name+" plays music or an announcement, and reports no ringing", "if no phone rang, call it from a phone and listen")
}

// agent is reached, but warns of an answer that may be a mailbox's: a PBX need not tell it from a person's.
func (c Check) agent(r result) finding {
	const margin = 2 * time.Second // between the group's ring time and the mailbox's
	exposed := slices.ContainsFunc(c.Groups, func(g state.AgentGroup) bool { return !g.Confirm && slices.Contains(g.Agents, r.uri) })
	if !r.Answered || !r.Rang || r.twoWay() || r.noG711 || c.Echo != "" || c.Server == "" || slices.Contains(c.Own, r.uri) || !exposed {
		return r.reached("agent")
	}
	do := "have its agents accept by a key, with 'bellwether webcall group set NAME --confirm'"
	if ring := r.rangFor.Round(time.Second) - margin; ring >= 5*time.Second {
		do = fmt.Sprintf("give the group --ring %v or, since a declined call still goes there, %s", ring, do)
	}
	return warning("agent", fmt.Sprintf("%s is answered after %.0f s, and nobody pressed a key: if that is a mailbox, it takes visitors while other agents are free",
		nameOf(r.uri), r.rangFor.Seconds()), do)
}

// identity says whether the PBX names the connected party.
func identity(results []result) finding {
	const what, do = "identity", "let the PBX send P-Asserted-Identity to the proxy's account (Asterisk: send_pai=yes)"
	switch {
	case slices.ContainsFunc(results, func(r result) bool { return r.Named }):
		return ok(what, "the PBX names the connected party")
	case slices.ContainsFunc(results, func(r result) bool { return r.Rang && r.Answered }):
		return warning(what, "the PBX did not name who answered; name and chat need that to follow its queues and transfers", do)
	}
	return skipped(what, "the PBX has named no party, but no ringing phone was answered", do)
}

// audio judges both directions of an answered call.
func (r result) audio(echo bool) []finding {
	const (
		what      = "audio"
		poorLoss  = 3 // percent
		advisePBX = "open UDP between the PBX and webcall.rtp_ports; across a NAT, turn on symmetric RTP and turn off direct media at the PBX"
	)
	name := nameOf(r.uri)
	from := ok(what, fmt.Sprintf("sound arrives from %s (%s)", name, r.Codec))
	switch {
	case r.Packets == 0 && r.Dropped != "":
		from = failed(what, "no audio from "+name+": RTP from "+r.Dropped+" is dropped, since neither SDP nor SIP names that address",
			"let the PBX name that address in its SDP (Asterisk: external_media_address, local_net)")
	case r.Packets == 0 && r.Ended:
		from = failed(what, "no audio from "+name+" before the call ended: "+cmp.Or(r.Fault, "it hung up"), "stay on the line; else "+advisePBX)
	case r.Packets == 0:
		from = failed(what, "no audio from "+name+": no RTP arrives", advisePBX)
	case !r.Sound:
		from = warning(what, "RTP arrives from "+name+", but only silence", "unmute the phone and speak")
	case r.LossPercent >= poorLoss:
		from = warning(what, fmt.Sprintf("%.0f %% of the audio from %s is lost", r.LossPercent, name), "check the network to the PBX")
	}
	to := skipped(what, "nobody confirmed that "+name+" hears the tone", "press a key when you hear it; if there was none, "+advisePBX)
	switch {
	case r.Echo:
		to = ok(what, name+" sends the tone back")
	case r.Key:
		to = ok(what, name+" confirmed the tone with a key")
	case echo && r.Packets == 0:
		to = skipped(what, "without an echo it is unknown whether audio reaches "+name, "")
	case echo:
		to = failed(what, "no audio to "+name+": the tone does not come back", "check that it is an echo test; "+advisePBX)
	}
	return []finding{from, to}
}
