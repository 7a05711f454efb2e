package screenshot

import (
	"encoding/xml"
	"testing"
)

func TestThePictureHasTheTextInItsColours(t *testing.T) {
	var got struct {
		Text []struct {
			X     string `xml:"x,attr"`
			Fill  string `xml:"fill,attr"`
			Chars string `xml:",chardata"`
		} `xml:"text"`
		Path []struct{} `xml:"path"`
	}
	svg := SVG("│\x1b[31m<a> &\x1b[m⣀\n日本x\n", Light)
	if err := xml.Unmarshal([]byte(svg), &got); err != nil || len(got.Text) != 2 || len(got.Path) != 2 {
		t.Fatalf("%v: %s", err, svg)
	}
	if red := got.Text[0]; red.Chars != "<a>&" || red.X != "18 26 34 50" || red.Fill != Light.Basic[1] {
		t.Errorf("the red text is %+v", red)
	}
	if wide := got.Text[1]; wide.Chars != "日本x" || wide.X != "10 26 42" || wide.Fill != Light.Foreground {
		t.Errorf("the wide text is %+v", wide)
	}
}
