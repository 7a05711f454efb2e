package chain

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	someFaults = Faults{Cluster: []string{"worker killed"}, Ring: []string{"PN restarted"}}
	somePace   = Pace{Slack: time.Second, Listen: 400 * time.Millisecond}
)

func TestADrawnChainReadsBackAsItself(t *testing.T) {
	for seed := range uint64(40) {
		draw := Draw
		if seed >= 20 {
			draw = DrawWithOperator
		}
		text := draw(seed, someFaults, somePace).String()
		if again := draw(seed, someFaults, somePace).String(); again != text {
			t.Fatalf("the seed %d gives\n%s\nand then\n%s", seed, text, again)
		}
		if script, err := Parse(text); err != nil || script.String() != text {
			t.Fatalf("got\n%v\n%v, want\n%s", script, err, text)
		}
	}
}

func TestAMistakeInAScriptIsNamed(t *testing.T) {
	for _, line := range []string{"21: tpc", "26: tcp", "21 dail 22", "26 dial 22", "21 dial 22 | worker killed", "site: nat=outer", "22b dial 21", "operator dial 21", "21 remove 22", "22old answer"} {
		if _, err := Parse("21 dial 22\n" + line); err == nil || !strings.Contains(err.Error(), line) {
			t.Errorf("%q: got the error %v", line, err)
		}
	}
}

func TestShrinkKeepsWhatTheFailureNeeds(t *testing.T) {
	script, err := Parse("site: ring office\n21: tcp srtp mailbox\n22b: tcp\n23 dial 24\n21 dial 22 | PN restarted | at trunk | after 1\n24 answer\n22 answer\n21 hold\n")
	if err != nil {
		t.Fatal(err)
	}
	play := func(s Script) Result {
		r := Result{Done: s.Actions}
		if text := s.String(); strings.Contains(text, "srtp") && strings.Contains(text, "21 dial 22") && strings.Contains(text, "21 hold") {
			r.Err = errors.New("silent")
		}
		return r
	}
	const want = "21: srtp\n21 dial 22\n21 hold\n"
	if got, _ := Shrink(script, play(script), play); got.String() != want {
		t.Errorf("got\n%v\nwant\n%s", got, want)
	}
}

func TestEachToneIsToldFromTheOthers(t *testing.T) {
	const window = 4 * block
	for _, source := range sources() {
		mixed := Tone(source, window)
		for i, v := range Tone(Menu, window) {
			mixed[i] += v
		}
		want := slices.Compact(slices.Sorted(slices.Values([]string{source, Menu})))
		if got, _ := Hear(mixed, window); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		if got, sound := Hear(mixed[:block], window); len(got) > 0 || !sound {
			t.Errorf("a quarter of %s: got %v, sound %t", source, got, sound)
		}
	}
}

//test:soak
func TestSoManySeedsHaveEveryPairOfActions(t *testing.T) {
	missing := AllPairs()
	for seed := range uint64(len(missing)) {
		drawn := Pairs(Draw(seed, someFaults, somePace).Actions)
		missing = slices.DeleteFunc(missing, func(p Pair) bool { return slices.Contains(drawn, p) })
	}
	if len(missing) > 0 {
		t.Errorf("no chain has %v", missing)
	}
}
