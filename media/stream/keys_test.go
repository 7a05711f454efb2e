package stream

import (
	"testing"
	"time"
)

func FuzzParseInfo(f *testing.F) {
	for body, want := range map[string]Event{
		"Signal= 4\r\nDuration=160\r\n": {'4', 160 * time.Millisecond},
		"duration=-1\nsignal=11":        {Digit: '#'},
		"Signal=a":                      {Digit: 'A'},
		"Signal=16":                     {},
		"Signal=":                       {},
	} {
		if got, _ := ParseInfo(InfoType, []byte(body)); got != want {
			f.Errorf("%q: got %v, want %v", body, got, want)
		}
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		e, _ := ParseInfo(InfoType, body)
		if again, _ := ParseInfo(InfoType, e.Info()); again != e {
			t.Errorf("got %v, and then %v", e, again)
		}
	})
}
