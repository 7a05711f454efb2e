package ibcf

import (
	"reflect"
	"testing"
	"time"

	"bellwether/cscf/service/dialplan"
)

func FuzzTransit(f *testing.F) {
	steps := []dialplan.Step{{Trunk: "a", Number: "%2331%23", CallerID: "+4930555", Ring: time.Second}, {Trunk: "b", Number: "bob", Domain: "example.net"}}
	uri := Target("example.org", dialplan.Decision{Number: "112", Steps: steps, Emergency: true}, true)
	if d, more := Transit(uri); !reflect.DeepEqual(d.Steps, steps) || !d.Emergency || !more {
		f.Errorf("%s is read as %+v, %v", uri, d, more)
	}
	f.Add(uri)
	f.Fuzz(func(t *testing.T, uri string) {
		if d, _ := Transit(uri); len(d.Steps) > dialplan.MaxSteps {
			t.Errorf("%d steps", len(d.Steps))
		}
	})
}
