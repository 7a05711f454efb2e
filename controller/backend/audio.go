package backend

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/media/relay/session"
)

// audioTimeout is how long a P-CSCF has to report the quality of its calls.
const audioTimeout = 500 * time.Millisecond

// liveAudio returns the quality of the relayed ones among some calls in progress. It
// leaves out what a P-CSCF does not report in time.
func (s *Backend) liveAudio(ctx context.Context, callIDs ...string) map[string]alg.Live {
	st := s.cfg.Controller.State()
	if len(callIDs) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, audioTimeout)
	defer cancel()
	all := map[string]alg.Live{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for g := range st.Groups() {
		if g.Kind != state.PCSCF {
			continue
		}
		wg.Go(func() {
			part, err := role.AskOnce(ctx, s.cfg.Hub.Role(g.ID), alg.SummaryQuery, callIDs)
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for id, summary := range part {
				all[id] = all[id].With(summary)
			}
		})
	}
	wg.Wait()
	return all
}

func (s *Backend) addAudio(ctx context.Context, calls []api.Call) {
	var callIDs []string
	for _, c := range calls {
		callIDs = append(callIDs, c.CallID)
	}
	live := s.liveAudio(ctx, callIDs...)
	for i := range calls {
		l := live[calls[i].CallID]
		calls[i].Audio, calls[i].RelayedBy = api.Audio(l.Summary), strings.Join(l.Nodes, ", ")
	}
}

// withAudioEvent adds the quality of a relayed call to its events, after its last message.
func (s *Backend) withAudioEvent(ctx context.Context, events []api.TraceEvent, callID string, messages []trace.Message) []api.TraceEvent {
	label, summary, relay := "audio: ", finalAudio(messages), ""
	if !summary.Measured() {
		live := s.liveAudio(ctx, callID)[callID]
		if label, summary = "audio so far: ", live.Summary; len(live.Nodes) > 0 {
			relay = "; relayed by " + strings.Join(live.Nodes, ", ")
		}
	}
	if !summary.Measured() {
		return events
	}
	at := messages[len(messages)-1].At.Round(time.Microsecond).Add(time.Microsecond).UTC()
	i, _ := slices.BinarySearchFunc(events, at, func(e api.TraceEvent, at time.Time) int { return e.At.Compare(at) })
	return slices.Insert(events, i, api.TraceEvent{At: at, Text: label + api.Audio(summary).String() + relay})
}

// finalAudio reads the reports that workers have put on a call's BYE and its response.
func finalAudio(messages []trace.Message) (summary session.Summary) {
	callerTag := ""
	for _, traced := range messages {
		m, err := sipmsg.Parse(traced.Raw)
		if err != nil || traced.From == "" {
			continue
		}
		if _, method := m.CSeq(); method == "BYE" {
			summary = summary.Worse(alg.Summary(m, m.FromTag() == callerTag))
		} else if method == "INVITE" && m.ToTag() == "" {
			callerTag = m.FromTag()
		}
	}
	if callerTag == "" && summary.NoSoundFrom != "" && summary.NoSoundFrom != session.Both {
		summary.NoSoundFrom = "caller or the callee" // the trace has lost the INVITE
	}
	return summary
}
