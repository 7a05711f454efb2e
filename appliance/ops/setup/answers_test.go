package setup

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

const otherNodes = " n2=192.0.2.2 n3=192.0.2.3"

func TestOrdinaryVariantsOfTheAnswersMeanTheSame(t *testing.T) {
	want, err := answer(founder)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"choices in capitals":  founder + "cluster: NEW\ncertificate: Built-In\n",
		"a code fence":         "```yaml\n" + founder + "```\n",
		"no-break spaces":      strings.ReplaceAll(founder, ": ", ":\u00a0"),
		"a key without value":  founder + "certificate:\n",
		"a list of nodes":      strings.Replace(founder, otherNodes, "\n  - n2=192.0.2.2\n  - n3=192.0.2.3", 1),
		"a mapping with nodes": strings.Replace(founder, otherNodes, "\n  n2: 192.0.2.2\n  n3: 192.0.2.3", 1),
	} {
		if got, err := answer(text); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: %v, %v, want %v", name, got, err, want)
		}
	}
	for _, alone := range []string{" None", " []"} {
		if got, err := answer(strings.Replace(founder, otherNodes, alone, 1)); err != nil || got[nodes] != none {
			t.Errorf("nodes:%s gives %v, %v", alone, got, err)
		}
	}
}

func TestMistakesInTheAnswersAreNamedWithoutTheToken(t *testing.T) {
	const secret = "bwjoin1-s3cr3t"
	for text, want := range map[string]string{
		"# nothing\n":                            "the answers are empty",
		secret:                                   "the answers are not lines of KEY: VALUE",
		"cluster: join\n\ttoken: " + secret:      "answers:2: this line is indented with a tab",
		"cluster: join\ntoken:" + secret:         "answers:2: the colon after the key is not followed by a space",
		"cluster=join\ntoken=" + secret:          "answers:1: the key is followed by =",
		"cluster: join\ntoken: *" + secret:       "a value begins with *",
		"cluster: join\ntoken: [" + secret + "]": "answers:2: token is a list or a mapping",
		"token: " + secret:                       "write cluster: join",
		"cluster: join\nTOKEN: " + secret:        "did you mean token?",
		founder + "---\ndomain: other.test\n":    "answers:5: a second document begins here",
		founder + "hostname: n1\n":               `"hostname" is not a known key; remove it, or use one of cluster,`,
		founder + "cluster: ｎｅｗ\n":               `cluster: "\uff4e\uff45\uff57" is not a choice`,
		"nodes:\n  - {name: n2}\n":               "answers:1: an entry of nodes is not NAME=ADDRESS; write nodes: n2=192.0.2.2",
	} {
		_, err := answer(text)
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "s3cr3t") {
			t.Errorf("%q:\ngot  %s\nwant %s", text, got, want)
		}
	}
}
