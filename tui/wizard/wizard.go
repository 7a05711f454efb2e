// Package wizard asks questions one after the other: on a whole screen, or as lines with
// numbered menus, which any serial console can show.
//
// It knows nothing of what the answers mean, and changes nothing. An answer that is refused
// is asked for again with the reason; going back keeps what was written. The only failure
// is that the operator leaves.
package wizard

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"bellwether/tui/draw"
)

// ErrLeft means that the operator did not answer all questions.
var ErrLeft = errors.New("the wizard was cancelled; nothing was changed")

// Answers are those so far, by the key of their question.
type Answers map[string]string

// Question is one step.
type Question struct {
	Key     string
	Title   string
	Text    []string // paragraphs
	Choices []Choice // none: the answer is written
	Default string
	Secret  bool                      // the answer is never shown, so going back forgets it
	Check   func(answer string) error // may take a second; nil: any will do
}

// Choice is an answer and what it means.
type Choice struct{ Value, Means string }

// Script returns the question that follows some answers; false: there is none.
type Script func(Answers) (Question, bool)

// Take is what an answer means: the default for none, a choice for its number.
func (q Question) Take(answer string) (string, error) {
	answer = cmp.Or(strings.TrimSpace(answer), q.Default)
	if n, err := strconv.Atoi(answer); err == nil && n >= 1 && n <= len(q.Choices) {
		answer = q.Choices[n-1].Value
	}
	var values []string
	for _, c := range q.Choices {
		values = append(values, c.Value)
		if strings.EqualFold(c.Value, answer) {
			answer = c.Value
		}
	}
	switch {
	case len(values) > 0 && !slices.Contains(values, answer):
		return "", fmt.Errorf("%+.40q is not a choice; enter one of %s", answer, strings.Join(values, ", "))
	case answer == "":
		return "", errors.New("an answer is required; enter one")
	case q.Check != nil:
		return answer, q.Check(answer)
	}
	return answer, nil
}

// way is where in a script somebody is.
type way struct {
	script  Script
	answers Answers
	before  []Question
	now     Question
	more    bool
}

func begin(s Script) *way {
	w := &way{script: s, answers: Answers{}}
	w.now, w.more = s(w.answers)
	return w
}

func (w *way) forward(answer string) {
	if w.answers[w.now.Key] = answer; !w.now.Secret {
		w.now.Default = answer
	}
	w.before = append(w.before, w.now)
	w.now, w.more = w.script(w.answers)
}

func (w *way) back() {
	if n := len(w.before) - 1; n >= 0 {
		w.now, w.before = w.before[n], w.before[:n]
		delete(w.answers, w.now.Key)
	}
}

// lines are a question at a width; chosen is the choice that is marked, -1 for none.
func (w *way) lines(width, chosen int) (out []string) {
	for _, p := range w.now.Text {
		if p = draw.Clean(p); draw.Width(p) <= width {
			out = append(out, p) // with its spaces
		} else {
			out = append(out, draw.Wrap(p, width)...)
		}
	}
	out = append(out, "")
	for i, c := range w.now.Choices {
		line := draw.Clean(fmt.Sprintf(" %d) %-9s %s", i+1, c.Value, c.Means))
		if i == chosen {
			out = append(out, draw.Chosen.In(">"+line))
		} else {
			out = append(out, " "+line)
		}
	}
	return out
}

// Lines asks by lines of plain text. It reads no further than the last answer.
func Lines(s Script, read func(secret bool) (string, error), out io.Writer) (Answers, error) {
	fmt.Fprintln(out, "Enter accepts the default in brackets, < goes back, Ctrl+C quits.")
	w := begin(s)
	for again := false; w.more; {
		if !again {
			fmt.Fprintf(out, "\n%d. %s\n%s\n", len(w.before)+1, w.now.Title, strings.Join(w.lines(78, -1), "\n"))
		}
		fmt.Fprintf(out, "%s [%s]: ", w.now.Title, draw.Clean(w.now.Default))
		line, err := read(w.now.Secret)
		if err != nil {
			return nil, ErrLeft
		}
		if again = false; strings.TrimSpace(line) == "<" {
			w.back()
		} else if answer, err := w.now.Take(line); err != nil {
			fmt.Fprintln(out, "!", draw.Clean(err.Error()))
			again = true
		} else {
			w.forward(answer)
		}
	}
	return w.answers, nil
}

// Given answers a script without anybody to ask. What it does not ask for is an error, so
// that a misspelt key is noticed.
func Given(s Script, given Answers) (Answers, error) {
	w := begin(s)
	for w.more {
		answer, err := w.now.Take(given[w.now.Key])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", w.now.Key, err)
		}
		w.forward(answer)
	}
	for key := range given {
		if w.answers[key] == "" {
			return nil, fmt.Errorf("%.40q is not a known key; remove it, or use one of %s", key, strings.Join(slices.Sorted(maps.Keys(w.answers)), ", "))
		}
	}
	return w.answers, nil
}
