//go:build integration || soak

package release

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

func convert(t *testing.T, from, into any) {
	t.Helper()
	text, err := json.Marshal(from)
	check(t, err)
	check(t, json.Unmarshal(text, into))
}

// hasValues returns an error unless the JSON in text has the values of want.
// Objects may have more fields. Arrays must be equal in length, but with
// growing an outermost one may have more elements.
func hasValues(text []byte, want any, growing bool) error {
	var got any
	if err := json.Unmarshal(text, &got); err != nil {
		return fmt.Errorf("%w in %.500s", err, text)
	}
	return compare("", got, want, growing)
}

func compare(path string, got, want any, growing bool) error {
	switch want := want.(type) {
	case map[string]any:
		object, ok := got.(map[string]any)
		if !ok {
			break
		}
		var errs []error
		for _, key := range slices.Sorted(maps.Keys(want)) {
			errs = append(errs, compare(path+"."+key, object[key], want[key], growing))
		}
		return errors.Join(errs...)
	case []any:
		array, ok := got.([]any)
		if !ok || !growing && len(array) != len(want) {
			break
		}
		for i, element := range want {
			if !growing {
				if err := compare(fmt.Sprintf("%s[%d]", path, i), array[i], element, false); err != nil {
					return err
				}
			} else if !slices.ContainsFunc(array, func(v any) bool { return compare("", v, element, false) == nil }) {
				return fmt.Errorf("%s: got %v, want among them %v", path, array, element)
			}
		}
		return nil
	default:
		if got == want || got == storedTime(want) {
			return nil
		}
	}
	return fmt.Errorf("%s: got %v, want %v", path, got, want)
}

// storedTime returns the time that release 87528a0 had stored where it printed v. That
// release passed microseconds as floats, and so printed 30.354 as 30.353999853.
// Other values are returned as they are.
func storedTime(v any) any {
	text, _ := v.(string)
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return v
	}
	return at.Round(time.Microsecond).Format(time.RFC3339Nano)
}

func TestAdditionsPassAndRemovalsFail(t *testing.T) {
	var values any
	check(t, json.Unmarshal([]byte(`{"a": [{"n": 1}]}`), &values))
	for _, tt := range []struct{ name, text, pass string }{
		{"the same", `{"a": [{"n": 1}]}`, "values growing"},
		{"a field is added", `{"a": [{"n": 1, "m": 2}], "b": 3}`, "values growing"},
		{"an element is added", `{"a": [{"n": 0}, {"n": 1}]}`, "growing"},
		{"a value differs", `{"a": [{"n": 2}]}`, ""},
		{"a type differs", `{"a": [{"n": "1"}]}`, ""},
		{"a field is renamed", `{"a": [{"m": 1}]}`, ""},
		{"an element is removed", `{"a": []}`, ""},
		{"nothing is printed", ``, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			text := []byte(tt.text)
			for name, err := range map[string]error{
				"values": hasValues(text, values, false), "growing": hasValues(text, values, true),
			} {
				if want := strings.Contains(tt.pass, name); (err == nil) != want {
					t.Errorf("%s: got %v, want to pass: %t", name, err, want)
				}
			}
		})
	}
}
