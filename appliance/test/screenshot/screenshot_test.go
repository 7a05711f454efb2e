package screenshot

import (
	"encoding/xml"
	"fmt"
	"testing"
)

func TestThePictureHasTheTextInItsColours(t *testing.T) {
	var got struct {
		Text []struct {
			Fill  string `xml:"fill,attr"`
			Words []struct {
				X     string `xml:"x,attr"`
				Chars string `xml:",chardata"`
			} `xml:"tspan"`
		} `xml:"text"`
		Path []struct{} `xml:"path"`
	}
	svg := SVG("│\x1b[31m<a> &\x1b[m⣀\n日本x\n", Light)
	if err := xml.Unmarshal([]byte(svg), &got); err != nil || len(got.Text) != 2 || len(got.Path) != 2 {
		t.Fatalf("%v: %s", err, svg)
	}
	if red := got.Text[0]; fmt.Sprint(red.Words) != "[{18 26 34 <a>} {50 &}]" || red.Fill != Light.Basic[1] {
		t.Errorf("the red text is %+v", red)
	}
	if wide := got.Text[1]; fmt.Sprint(wide.Words) != "[{10 日} {26 本} {42 x}]" || wide.Fill != Light.Foreground {
		t.Errorf("the wide text is %+v", wide)
	}
}
