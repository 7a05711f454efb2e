package cli

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// isBrief reports whether a list of calls is for a person, who wants numbers and who talks.
func (a *app) isBrief() bool { return a.width() > 0 }

func (a *app) briefCalls(calls []api.Call) *table {
	audio := audioHeads(calls, func(c api.Call) api.Audio { return c.Audio })
	t := a.briefTable(audio, "FROM", "TO", "ANSWERED BY", "STATE", "STARTED")
	for _, c := range calls {
		t.addBrief(c.Audio, api.Number(c.From), api.Number(c.To), c.Answerer(), c.State, shortTime(c.Started))
	}
	return t
}

func (a *app) briefCallRecords(calls []api.EndedCall) *table {
	t := a.briefTable(audioHeads(calls, api.EndedCall.Audio), "START", "FROM", "TO", "TIME", "OUTCOME")
	add := func(start string, r api.CallRecord, to, outcome string) {
		if outcome == "refused" {
			outcome += fmt.Sprint(" ", r.Status)
		}
		if r.Emergency {
			outcome += " (emergency)"
		}
		talked := ""
		if !r.Answer.IsZero() {
			talked = draw.CallTime(time.Duration(r.Duration * float64(time.Second)))
		}
		t.addBrief(r.Audio(), start, api.Number(cmp.Or(r.Caller, r.From)), api.Number(to), talked, outcome)
	}
	for _, c := range calls {
		add(shortTime(c.Start), c.CallRecord, c.Called(), c.Result())
		for _, r := range c.Details() {
			add("  "+r.Kind(), r, r.Target(), r.Result())
		}
	}
	return t
}

// briefTable takes the verdicts of audioHeads, and leaves out the figures.
func (a *app) briefTable(audio []string, heads ...string) *table {
	audio = slices.DeleteFunc(audio, func(head string) bool { return head == "LOSS" || head == "JITTER" })
	return a.table(a.out, append(heads, audio...)...).spared(audio[:min(1, len(audio))]...)
}

func (t *table) addBrief(audio api.Audio, cells ...any) {
	_, _, mos := audioQuality(audio)
	t.add(append(cells, mos, audio.NoSoundFrom)[:len(t.rows[0])]...)
}

func shortTime(t time.Time) string { return cellText(t, true) }
