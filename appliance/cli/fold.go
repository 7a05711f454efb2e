package cli

import (
	"io"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

// columns are how wide help is: what any terminal shows.
const columns = 80

// width is that of the terminal which the output must fit; 0 for a pipe, and with --wide.
func (a *app) width() int {
	tty, ok := a.direct.(*os.File)
	if !ok || !isTerminal(tty) || a.wide {
		return 0
	}
	width, _ := size(tty)
	return width
}

// folded is the standard output for whole lines of text, which it folds to fit a terminal.
func (a *app) folded() io.Writer { return folder{a.out, a.width()} }

type folder struct {
	w     io.Writer
	width int
}

func (f folder) Write(lines []byte) (int, error) {
	_, err := io.WriteString(f.w, fold(string(lines), f.width))
	return len(lines), err
}

// label matches the indentation of a line, or a label with the gap behind it.
var label = regexp.MustCompile(`^( +|.*?  +)`)

// fold breaks lines that are wider than a terminal, between words where it can. The rest of a
// line stands under its indentation, or under what follows its label. A width of 0 is no limit.
func fold(text string, width int) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		line, ended := strings.CutSuffix(line, "\n")
		indent := utf8.RuneCountInString(label.FindString(line))
		if indent > width/3 {
			indent = gap
		}
		for width > 0 && utf8.RuneCountInString(line) > width {
			wide := 0 // bytes of as many characters as fit
			for range width {
				_, n := utf8.DecodeRuneInString(line[wide:])
				wide += n
			}
			cut := strings.LastIndexByte(line[:wide+1], ' ')
			if strings.TrimSpace(line[:max(cut, 0)]) == "" {
				cut = wide
			}
			out.WriteString(strings.TrimRight(line[:cut], " ") + "\n")
			line = strings.TrimLeft(line[cut:], " ")
			if word, _, _ := strings.Cut(line, " "); indent+utf8.RuneCountInString(word) <= width {
				line = strings.Repeat(" ", indent) + line
			}
		}
		out.WriteString(line)
		if ended {
			out.WriteByte('\n')
		}
	}
	return out.String()
}

// refill sets paragraphs anew, so that they fit a terminal. Indented lines stay
// as they are.
func refill(text string) string {
	var out []string
	paragraph := ""
	flush := func() {
		if paragraph != "" {
			out = append(out, strings.TrimRight(fold(paragraph, columns), "\n"))
		}
		paragraph = ""
	}
	for line := range strings.SplitSeq(text, "\n") {
		switch {
		case line == "" || strings.HasPrefix(line, " "):
			flush()
			out = append(out, line)
		case paragraph == "":
			paragraph = line
		default:
			paragraph += " " + line
		}
	}
	flush()
	return strings.Join(out, "\n")
}

// narrow makes the help of a command and of those below it fit a terminal.
func narrow(c *cobra.Command) {
	c.Long = refill(c.Long)
	for _, sub := range c.Commands() {
		narrow(sub)
	}
}
