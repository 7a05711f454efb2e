package archive

import (
	"os"
	"testing"
)

func TestStoredGraphsLoadWhole(t *testing.T) {
	file, err := os.ReadFile("testdata/released/07e0b42/graphs")
	if err != nil {
		t.Fatal(err)
	}
	s, err := Decode(file)
	if err != nil {
		t.Fatal(err)
	}
	want := row{Start: 1798867800, Samples: 46, Calls: 3.00104856, Registrations: 2.99672985, Failures: 0, SetupP99MS: 24.7999992, Interrupted: true}
	if _, got := s.rings()[2].at(want.Start); *got != want {
		t.Errorf("got %+v, want %+v", *got, want)
	}
}
