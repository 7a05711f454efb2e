package yamlvalue

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func lossIn(text string) (Loss, error) {
	var doc yaml.Node
	err := yaml.Unmarshal([]byte(text), &doc)
	loss, _ := FirstLoss(&doc, strings.Split(text, "\n"))
	return loss, err
}

func TestWhatTheParserDropsIsFound(t *testing.T) {
	for text, want := range map[string]string{
		"name: !Urgent line":            "tag",
		"name: ! Urgent":                "tag",
		"a: {é: b, server: !env HOST}":  "tag",
		"members: !all [1, 2]":          "tag",
		"name: &Sons Ltd":               "anchor",
		"name: Büro #2":                 "comment",
		"name: Team #blue":              "comment",
		"name: #1 in sales":             "comment",
		"pickup-group: floor #2":        "comment",
		"name: Anna # of sales":         "",
		"name: Anna  #2 is Ben":         "",
		"name: Room#2":                  "",
		`name: "Room #2" #3 is closed`:  "",
		"port: 5060 #5061 is for TLS":   "",
		"relay: never #see the manual":  "",
		"number: !!str 007":             "",
		"a: &desk x\nb: *desk":          "",
		"x-names: {spare: &spare x}":    "",
		"identities: \"!a b\"\nc: d !e": "",
	} {
		loss, err := lossIn(text)
		if err != nil || !strings.HasSuffix(loss.What, want) || want == "" && loss.What != "" {
			t.Errorf("%q: got %q, %v, want %q", text, loss.What, err, want)
		}
	}
}

func FuzzFirstLoss(f *testing.F) {
	for _, seed := range []string{"name: a #1", "a: &b [*b]", "? !x\n: \u2028 #1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if loss, err := lossIn(text); err == nil && loss.What != "" && loss.Line < 1 {
			t.Fatalf("got %+v", loss)
		}
	})
}
