package widget

import (
	"bytes"
	"compress/gzip"
	"strings"
	"testing"
)

func TestTheScriptIsSmall(t *testing.T) {
	for _, name := range []string{"widget.js", "widget.mjs", "widget.d.ts", "page.css"} {
		body, _, _ := File(name)
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		if _, err := w.Write(body); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if len(body) == 0 || packed.Len() > 32_000 {
			t.Errorf("%s has %d bytes, %d gzipped; want at most 32_000 gzipped", name, len(body), packed.Len())
		}
	}
}

func TestPage(t *testing.T) {
	const markup = `"><img src=x>&`
	for _, c := range []struct {
		name      string
		data      PageData
		want, not string
	}{
		{"markup in a group or the URL stays text", PageData{Groups: []string{markup, "b"}, Group: markup, ScriptURL: markup}, "&lt;img src=x&gt;&amp;", "<img"},
		{"a group is escaped in its link", PageData{Groups: []string{"a&b", "c"}}, `href="?group=a%26b"`, "a&b"},
		{"the chosen group is called", PageData{Groups: []string{"a", "b"}, Group: "b"}, `data-group="b" data-inline`, `data-group="a"`},
		{"an unknown group gives way to the first", PageData{Groups: []string{"a"}, Group: "other"}, `data-group="a" data-inline`, "other"},
		{"without groups there is a hint", PageData{}, "no group", "data-group"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var b strings.Builder
			if err := Page(&b, c.data); err != nil {
				t.Fatal(err)
			}
			if got := b.String(); !strings.Contains(got, c.want) || strings.Contains(got, c.not) {
				t.Errorf("want %q and not %q in:\n%s", c.want, c.not, got)
			}
		})
	}
}
