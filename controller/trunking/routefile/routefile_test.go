package routefile

import (
	"fmt"
	"strings"
	"testing"
)

var files = map[string]string{
	"\ufeffPrices\r\n\r\nName;Prefix\r\nBerlin;49 30\r\n;\r\n": "begin with +49 30: trunk acme]",
	"prefix,trunk,Strip\next 8,pbx,1\n":                        "extensions that begin with 8: trunk pbx (strip 1)",
	"number\tuser\tring\n+4930\talice, bob\t20s\n":             "alice, bob (ring 20s)",
	"prefix,block\n53,Yes\n":                                   "+53: blocked",
	"prefix\n4.91701E+11\n":                                    "line 2: a spreadsheet",
	"prefix\n49.0\n":                                           "line 2: a spreadsheet",
	"prefix,weight\n49,much\n":                                 "line 2: weight",
	"prefix,trunk\n49,a,b\n":                                   "line 2: the row has more cells",
	"prefix,match\n49,44\n":                                    "line 1: two columns",
	"49,acme\n":                                                "name the columns",
}

func TestRead(t *testing.T) {
	for text, want := range files {
		f, err := Read(strings.NewReader(text), "acme")
		if got := fmt.Sprint(f.Routes, err); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", text, got, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	for text := range files {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if file, err := Read(strings.NewReader(text), "acme"); (err == nil) == (len(file.Routes) == 0) {
			t.Fatalf("got %v, %v", file, err)
		}
	})
}
