// Package widget holds what a browser loads to make a web call: the script
// that a site embeds, the same as a module with its types, and the page at a
// node's own address.
//
// It serves nothing itself. The script is built from src by make widget and is
// committed, so building the program needs no Node.js; make lint fails when the
// two differ. The page has no inline script or style and escapes all its data.
// Page fails only when its writer does.
package widget

import (
	_ "embed"
	"fmt"
	"html"
	"io"
	"net/url"
	"slices"
	"strings"
)

var (
	//go:embed widget.js
	script []byte
	//go:embed widget.mjs
	module []byte
	//go:embed src/api.ts
	declarations []byte
	//go:embed page.css
	style []byte
	//go:embed index.html
	index string
)

// File returns a file that sites or the page load, by its name. The caller must not change the bytes.
func File(name string) (body []byte, contentType string, ok bool) {
	switch name {
	case "widget.js":
		return script, "text/javascript; charset=utf-8", true
	case "widget.mjs":
		return module, "text/javascript; charset=utf-8", true
	case "widget.d.ts":
		return declarations, "text/plain; charset=utf-8", true
	case "page.css":
		return style, "text/css; charset=utf-8", true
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

// Page writes the HTML page, which loads widget.js and page.css from the page's own folder.
func Page(w io.Writer, d PageData) error {
	if len(d.Groups) > 0 && !slices.Contains(d.Groups, d.Group) {
		d.Group = d.Groups[0]
	}
	if _, err := io.WriteString(w, strings.Replace(index, "</main>", d.content()+"</main>", 1)); err != nil {
		return fmt.Errorf("write the web-call page: %w", err)
	}
	return nil
}

// content is the variable part of the page. With html/template, the linker would keep every
// unused method of the program.
func (d PageData) content() string {
	var b strings.Builder
	line := func(markup string, texts ...string) {
		escaped := make([]any, len(texts))
		for i, text := range texts {
			escaped[i] = html.EscapeString(text)
		}
		fmt.Fprintf(&b, markup+"\n", escaped...)
	}
	if len(d.Groups) == 0 {
		line(`<p>There is no group of agents to call yet. Add a group to the web-call settings, then load this page again.</p>`)
		return b.String()
	}
	line(`<p>Talk to an agent of <strong>%s</strong> from this browser.</p>`, d.Group)
	if len(d.Groups) > 1 {
		line(`<nav aria-label="Groups">`)
		for _, group := range d.Groups {
			link := `<a href="?group=%s">%s</a>`
			if group == d.Group {
				link = `<a href="?group=%s" aria-current="page">%s</a>`
			}
			line(link, url.QueryEscape(group), group)
		}
		line(`</nav>`)
	}
	line(`<script src="widget.js" data-group="%s" data-inline data-video data-chat></script>`, d.Group)
	line(`<h2>Put the button on your site</h2>`)
	line(`<p>Add this tag to a page that is served over HTTPS, and allow that site by <code>webcall.origins</code> or <code>--origin</code>.</p>`)
	line(`<pre><code>&lt;script src="%s" data-group="%s" async&gt;&lt;/script&gt;</code></pre>`, d.ScriptURL, d.Group)
	return b.String()
}
