package calls

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/export"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// fileName is what the files of a trace are called at first.
func fileName(t api.Trace) string {
	if len(t.Messages) == 0 {
		return "call"
	}
	return "call-" + t.Messages[0].At.Format("20060102-150405")
}

// newExport is the form that writes a trace into two new files: a capture and text. It
// replaces no file.
func newExport(t api.Trace) form.Form {
	const file = "file"
	return form.New(form.Spec{
		Title: "export", Verb: "write",
		Fields: []form.Field{{Name: file, Label: "File", Value: fileName(t), Hint: "base name, without extension"}},
		Check: func(v form.Values) map[string]string {
			if unnamed(v[file]) {
				return map[string]string{file: noName}
			}
			return nil
		},
		Does: func(v form.Values) []draw.Cell {
			at := export.Path(v[file])
			return []draw.Cell{draw.Text("Creates a capture and a text file:"), {Text: at + ".pcap", Style: draw.Strong}, {Text: at + ".txt", Style: draw.Strong}}
		},
		Send: func(_ context.Context, _ *api.Client, v form.Values) (any, error) {
			if err := write(v[file], t); err != nil {
				return nil, form.Fault{Field: file, Text: err.Error()}
			}
			at := export.Path(v[file])
			return fmt.Sprintf("%d messages are in %s.pcap and %s.txt", len(t.Messages), at, filepath.Base(at)), nil
		},
	})
}

const noName = "enter a file name"

func unnamed(name string) bool { return strings.TrimSpace(name) == "" || strings.HasSuffix(name, "/") }

// write writes both files or none.
func write(name string, t api.Trace) error {
	if unnamed(name) {
		return errors.New(noName)
	}
	var done []string
	for _, f := range []struct {
		end string
		of  func(io.Writer, api.Trace) error
	}{{".pcap", export.PCAP}, {".txt", export.Text}} {
		var b bytes.Buffer
		err := f.of(&b, t)
		if err == nil {
			err = export.Create(export.Path(name)+f.end, b.Bytes())
		}
		if err != nil {
			for _, d := range done {
				os.Remove(d)
			}
			return err
		}
		done = append(done, export.Path(name)+f.end)
	}
	return nil
}

// fetching says how the operator's own machine gets the files, where this one keeps
// none of his.
type fetching struct {
	why   string
	lines []string
}

func newFetching(c *view.Context, s Trace) fetching {
	command := func(flags, end string) []string {
		return []string{"", c.Shell + " \\", "  " + view.Quote("call trace "+flags+" "+view.Argument(s.query.CallID)) + " \\", "  > " + fileName(s.trace) + end}
	}
	return fetching{c.NoFiles, append(command("--pcap -", ".pcap"), command("--messages", ".txt")...)}
}

func (fetching) Title() string                 { return "export" }
func (fetching) Keys(*view.Context) []view.Key { return nil }

func (s fetching) Update(*view.Context, view.Msg) (view.Screen, []view.Ask) { return s, nil }

// View has no frame, so that the commands can be copied.
func (s fetching) View(_ *view.Context, w, h int) []string {
	lines := words(draw.Normal, "No file is written: "+s.why+". Or run these commands on your machine for a capture and a text file (m lets the mouse select text):", w)
	for _, l := range s.lines {
		lines = append(lines, draw.Strong.In(draw.Clean(l)))
	}
	return draw.Crop(lines, w, h)
}
