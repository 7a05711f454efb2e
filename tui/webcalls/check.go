package webcalls

import (
	"context"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

const answerOne = "Answer one, speak, and press a key when you hear the tone."

// Check opens the dialog that starts a check.
func Check() view.Ask {
	return dialog(form.Spec{
		Title: "check web calls", Verb: "check",
		Note: "The agents' phones will ring. " + answerOne + " With an echo test, nobody needs to answer.",
		Fields: []form.Field{
			{Name: "echo", Label: "Echo test", Hint: "an extension such as *43, or none"},
			{Name: "ring", Label: "Ring agents", Value: "yes", Choice: []string{"yes", "no"}},
			{Name: "group", Label: "Group", Hint: "all"},
			{Name: "proxy", Label: "Proxy", Hint: "all"},
		},
		Send: func(_ context.Context, _ *api.Client, v form.Values) (any, error) {
			trim := strings.TrimSpace
			return api.WebCheck{Echo: trim(v["echo"]), NoCalls: v["ring"] == "no", Group: trim(v["group"]), Proxy: trim(v["proxy"])}, nil
		},
		Done: func(check any) []view.Ask {
			return []view.Ask{view.Close{}, view.Open{Screen: checkScreen{check: check.(api.WebCheck)}}}
		},
	})
}

// checkScreen runs a check and shows its findings. Leaving it ends the calls.
type checkScreen struct {
	check    api.WebCheck
	findings []api.WebFinding
	err      error
	scroll   view.Scroll
}

func (checkScreen) Title() string   { return "check" }
func (checkScreen) Command() string { return "bellwether webcall check" }

func (s checkScreen) running() bool { return s.findings == nil && s.err == nil }

func (s checkScreen) start() (view.Screen, []view.Ask) {
	return checkScreen{check: s.check}, []view.Ask{view.Call{Name: "check", Within: 10 * time.Minute,
		Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
			return c.CheckWebCalls(ctx, s.check)
		}}}
}

func (s checkScreen) Keys(c *view.Context) []view.Key {
	again := view.Key{On: []string{"c"}, Help: "check again", Hint: true, Role: api.Administrator, Do: s.start}
	if s.running() {
		again.Off = "the check is running"
	}
	return append([]view.Key{again}, s.scroll.Keys(len(s.lines(c.Width)), c.Height, func(to view.Scroll) view.Screen {
		next := s
		next.scroll = to
		return next
	})...)
}

func (s checkScreen) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	switch m := m.(type) {
	case view.Opened:
		if !m.Again {
			return s.start()
		}
	case view.Answer:
		s.findings, _ = m.Value.([]api.WebFinding)
		s.err = m.Err
	case view.Wheel:
		s.scroll = s.scroll.Move(m.Lines, len(s.lines(c.Width)), c.Height)
	}
	return s, nil
}

func (s checkScreen) View(_ *view.Context, w, h int) []string { return s.scroll.View(s.lines(w), w, h) }

func (s checkScreen) lines(w int) (lines []string) {
	const indent = 22
	switch {
	case s.err != nil:
		return draw.Paragraph(draw.Bad, "Cannot check: "+s.err.Error(), w)
	case s.running() && !s.check.NoCalls && s.check.Echo == "":
		return draw.Paragraph(draw.Normal, "Checking ... The agents' phones ring for up to 30 s. "+answerOne, w)
	case s.running():
		return draw.Paragraph(draw.Normal, "Checking ...", w)
	}
	styles := map[string]draw.Style{api.FindingOK: draw.Good, api.FindingWarning: draw.Warn, api.FindingFailed: draw.Bad, api.FindingSkipped: draw.Dim}
	for i, f := range s.findings {
		if i == 0 || f.Proxy != s.findings[i-1].Proxy {
			lines = append(lines, draw.Title.In("Proxy "+draw.Clean(f.Proxy)))
		}
		room := max(w-indent, 10)
		text := draw.Paragraph(draw.Normal, f.Text, room)
		if f.Do != "" {
			text = append(text, draw.Paragraph(draw.Dim, "→ "+f.Do, room)...)
		}
		lines = append(lines, draw.Beside([]string{styles[f.Result].In(fmt.Sprintf("%-9s", f.Result)) + f.What}, text, indent)...)
	}
	return lines
}
