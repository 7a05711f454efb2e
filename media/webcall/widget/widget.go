// Package widget holds what a browser loads to make a web call: the script
// that a site embeds, and the page at a node's own address.
//
// It serves nothing itself. The script is built from src by make widget and is
// committed, so building the program needs no Node.js; make lint fails when the
// two differ. The page has no inline script or style and escapes all its data.
// Page fails only when its writer does.
package widget

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"
)

var (
	//go:embed widget.js
	script []byte
	//go:embed index.html
	index string

	page = template.Must(template.New("index.html").Parse(index))
)

// Script returns widget.js. The caller must not change the bytes.
func Script() []byte { return script }

// File returns a file that sites load, by its name. The caller must not change the bytes.
func File(name string) (body []byte, contentType string, ok bool) {
	switch name {
	case "widget.js":
		return script, "text/javascript; charset=utf-8", true
	}
	return nil, "", false
}

// PageData fills the page.
type PageData struct {
	// Groups are the groups of agents that a visitor may call.
	Groups []string
	// Group is the chosen group, which the page's links put in the query
	// parameter "group". If Groups lacks it, the first of Groups is chosen.
	// ScriptURL is the absolute URL of widget.js, shown in the tag to embed.
	Group, ScriptURL string
}

// Page writes the HTML page, which loads widget.js from the page's own folder.
func Page(w io.Writer, d PageData) error {
	if len(d.Groups) > 0 && !slices.Contains(d.Groups, d.Group) {
		d.Group = d.Groups[0]
	}
	if err := page.Execute(w, d); err != nil {
		return fmt.Errorf("write the web-call page: %w", err)
	}
	return nil
}
