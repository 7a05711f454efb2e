package simulate

import (
	"time"

	"bellwether/media/stream"
)

// Traffic says what media the calls have. A share is from 0 to 1.
type Traffic struct {
	Talk       time.Duration // of a conversation
	Voicemail  float64       // share of the calls; the others are conversations
	Trunk      float64       // share of the conversations; all are relayed, in Go
	Relayed    float64       // share of the other conversations
	Transcoded float64       // share of all relayed conversations
	Messages   float64       // that a subscriber keeps
}

// MediaCosts are the cores that one call takes while it lasts.
type MediaCosts struct {
	Go, Kernel float64 // in the relay
	Transcoded float64 // beside Go
	Voicemail  float64 // in the media server, beside Go
}

const (
	messageSeconds = 30
	portsOfCall    = 8 // four for each party
	// mbitOfCall enters a node, and leaves it: two streams of G.711, in Ethernet frames with their gaps.
	mbitOfCall = 2 * 50 * 238 * 8 / 1e6

	maxTrunkCalls  = 50_000 // package cscf/ibcf
	trunkLinger    = 32     // seconds for which an ended call counts among those
	maxServerCalls = 1000   // the default voicemail.rtp_ports
	// maxMessages fill the largest voicemail.storage_mb.
	maxMessages = 262144 << 20 / (8000 * messageSeconds)
)

// Media is what goes on at once in the busiest minute.
type Media struct {
	Relayed    float64 `json:"relayed_calls"` // with all of the next four
	Kernel     float64 `json:"kernel_calls"`
	Trunk      float64 `json:"trunk_calls"`
	Transcoded float64 `json:"transcoded_calls"`
	Voicemail  float64 `json:"voicemail_calls"`
	Cores      float64 `json:"cores"`
	Ports      float64 `json:"ports"`
	Mbit       float64 `json:"mbit_per_s"` // in each direction
}

// trunkShare is of all calls.
func (t Traffic) trunkShare() float64 { return (1 - t.Voicemail) * t.Trunk }

// media returns that of a rate of calls a second, by Little's law.
func (t Traffic) media(rate float64, kernel bool, c MediaCosts) Media {
	conversations := rate * (1 - t.Voicemail) * t.Talk.Seconds()
	inside := conversations * (1 - t.Trunk) * t.Relayed
	m := Media{Trunk: conversations * t.Trunk, Voicemail: rate * t.Voicemail * messageSeconds}
	m.Relayed, m.Transcoded = inside+m.Trunk+m.Voicemail, (inside+m.Trunk)*t.Transcoded
	if kernel {
		m.Kernel = inside * (1 - t.Transcoded)
	}
	m.Cores = (m.Relayed-m.Kernel)*c.Go + m.Kernel*c.Kernel + m.Transcoded*c.Transcoded + m.Voicemail*c.Voicemail
	m.Ports, m.Mbit = m.Relayed*portsOfCall, (m.Relayed+m.Voicemail)*mbitOfCall
	return m
}

// limits returns those of n nodes, other than CPU, for subscribers who each make a rate of
// calls. What they do not use is left out.
func (t Traffic) limits(n, rate float64, m Machine, c MediaCosts) (limits []Limit) {
	add := func(what string, supply, demand float64) {
		if demand > 0 {
			limits = append(limits, Limit{what, whole(supply / demand)})
		}
	}
	each := t.media(rate, m.Kernel, c)
	add("media ports", n*float64(m.Ports), each.Ports) // a dead node's address keeps its ports
	add("bandwidth", n*m.Mbit*m.Use/partners, each.Mbit)
	add("transcoding", n*m.Cores/2/partners, each.Transcoded*c.Transcoded) // codec.ProcessBudget
	add("voicemail calls", n*min(max(m.Cores, 2)*stream.ServerCallsPerCore, maxServerCalls)/partners, each.Voicemail)
	add("trunk calls at the IBCF", maxTrunkCalls, each.Trunk+rate*t.trunkShare()*trunkLinger)
	if t.Voicemail > 0 {
		add("voicemail storage", maxMessages, t.Messages)
	}
	return limits
}
