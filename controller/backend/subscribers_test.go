package backend

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// refusedWith checks the code of an error, and a part of what it says.
func refusedWith(t *testing.T, err error, code api.Code, part string) {
	t.Helper()
	var e *api.Error
	if !errors.As(err, &e) || e.Code != code || !strings.Contains(e.Error(), part) {
		t.Errorf("error %v, want %s with %q", err, code, part)
	}
}

func TestAnImportThatWasCutShortSaysHowMuchIsThere(t *testing.T) {
	for _, tt := range []struct {
		name string
		done int
		err  error
		want api.Code
	}{
		{"a part is there", 500, api.Errorf(api.Conflict, "taken"), "stopped"},
		{"it is not known whether the first part is", 0, noLeader(), "stopped"},
		{"nothing is there", 0, api.Errorf(api.Conflict, "taken"), api.Conflict},
	} {
		got := cutShort(tt.done, 2000, tt.err)
		if code(got) != tt.want || (tt.want == "stopped") != strings.Contains(got.Error(), fmt.Sprintf("stopped after %d of 2000", tt.done)) {
			t.Errorf("%s: %s, %v", tt.name, code(got), got)
		}
	}
}

func TestRefusalsHaveTheirCodes(t *testing.T) {
	for _, tt := range []struct {
		code state.Code
		want api.Code
	}{
		{state.NotFound, api.NotFound}, {state.Exists, api.Conflict}, {state.Conflict, api.Conflict},
		{state.Limit, api.TooLarge}, {state.NoWorker, api.Unavailable}, {state.Invalid, api.Invalid},
	} {
		refusedWith(t, refused(fmt.Errorf("propose: %w", &state.Error{Code: tt.code, Text: "why"})), tt.want, "why")
	}
	if err := refused(nil); err != nil {
		t.Errorf("no refusal is the error %v", err)
	}
}

func TestASubscriberWithoutAPasswordHasAnEmptyList(t *testing.T) {
	if got := shown(state.Subscriber{IMPI: "sim@ims.test"}); got.Algorithms == nil {
		t.Error("the list of algorithms is null in JSON")
	}
}

func TestAnUnknownSubscriberIsNamed(t *testing.T) {
	if got := noSubscriber("nobody").Error(); !strings.HasPrefix(got, `there is no subscriber "nobody"`) {
		t.Errorf("got %q", got)
	}
}
