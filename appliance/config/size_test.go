package config

import (
	"testing"

	"bellwether/controller/machine/size"
)

func TestDefaultLimitsGrowWithTheMachine(t *testing.T) {
	defer size.Assume(0, 0)
	for name, c := range map[string]struct {
		cores int
		gb    int64
		keys  string
		want  int
	}{
		"one core has the limits of two":      {1, 1, "", 1000},
		"memory alone raises nothing":         {2, 64, "", 1000},
		"eight cores take four times as much": {8, 16, "", 4000},
		"cores without memory do not count":   {8, 4, "", 2000},
		"growth ends at sixteen cores":        {128, 512, "", 8000},
		"written values stay":                 {8, 16, "flood: {strangers: 1000}\n", 1000},
		"no limit stays no limit":             {8, 16, "flood: {strangers: 0}\n", 0},
	} {
		size.Assume(c.cores, c.gb<<30)
		cfg, err := Parse("f", []byte(blockStyle+c.keys))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := cfg.Flood.Strangers; got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
