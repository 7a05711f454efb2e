package alarm

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEveryCodeSaysWhatItMeansAndWhatToDo(t *testing.T) {
	word := regexp.MustCompile(`^[a-z]+(_[a-z]+)*$`)
	seen := map[string]bool{}
	for _, d := range All() {
		if !word.MatchString(d.Code) || seen[d.Code] || !slices.Contains(Severities, d.Severity) || d.Means == "" || d.Do == "" {
			t.Errorf("%+v", d)
		}
		seen[d.Code] = true
		if strings.Contains(d.Do, "SUBJECT") && d.About == "" {
			t.Errorf("%s names a subject that it does not have", d.Code)
		}
	}
}

func TestAnAlarmNamesWhatItIsAbout(t *testing.T) {
	a := Drained.Alarm("p1", "n2", "worker p1 is drained")
	if a.Code != "drained:p1" || a.WhatToDo != "after maintenance, run 'bellwether worker resume p1'" || Key(a) != "drained:p1@n2" {
		t.Errorf("%+v", a)
	}
	if d, ok := Find(a.Code); !ok || d.Code != "drained" {
		t.Errorf("Find = %+v, %v", d, ok)
	}
	if _, ok := Find("weather:bad"); ok {
		t.Error("an unknown code was found")
	}
}
