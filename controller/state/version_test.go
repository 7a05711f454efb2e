package state

import (
	"maps"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestCheckVersions(t *testing.T) {
	const (
		upgrade = "install the new version on every node and run 'bellwether cluster upgrade'"
		start   = "start a controller that is down, or remove it with 'bellwether controller remove'"
	)
	set := Command{Set: &Set{Name: "a"}}
	worker := Command{PutWorker: &Worker{ID: "w1", Kind: "webcall"}}
	for _, tt := range []struct {
		name     string
		cmd      Command
		versions map[string]int
		want     string
	}{
		{"all controllers know the command", set, map[string]int{"n1": 3, "n2": 3, "n3": 4}, ""},
		{"one is older", set, map[string]int{"n1": 3, "n2": 2, "n3": 3},
			`the command "set" needs schema 3 on every controller, but n2 has schema 2; ` + upgrade},
		{"one is down", set, map[string]int{"n1": 3, "n2": 3, "n3": 0},
			`the command "set" needs schema 3 on every controller, but n3 is down; ` + start},
		{"a worker is named with its kind", worker, map[string]int{"n1": 0, "n2": 3, "n3": 2},
			"worker w1 of kind webcall needs schema 3 on every controller, but n1 is down and n3 has schema 2; " + upgrade + "; " + start},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := tt.cmd.CheckVersions(3, tt.versions)
			if got == nil && tt.want != "" || got != nil && *got != (Error{Unsupported, tt.want}) {
				t.Errorf("got %v, want %q", got, tt.want)
			}
		})
	}
}

func TestCommandsTakeTheVersionOfTheirKind(t *testing.T) {
	saved := kinds
	t.Cleanup(func() { kinds = saved })
	kinds[0].Since = Version + 1
	k := kinds[0].Kind
	for _, cmd := range []Command{{PutWorker: &Worker{Kind: k}}, {Assign: &Assign{Kind: k}}, {Unassign: &Unassign{Kind: k}}} {
		encoded, err := cmd.Encode()
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := DecodeCommand(encoded)
		if err != nil || cmd.Since() != Version+1 || decoded.V != Version+1 {
			t.Errorf("%v: got Since %d, encoded version %d, %v; want %d", cmd, cmd.Since(), decoded.V, err, Version+1)
		}
	}
}

func TestNewKindsStateANewVersion(t *testing.T) {
	released := []Kind{PCSCF, ICSCF, SCSCF, "webcall", "voicemail", "pn"}
	for _, info := range kinds {
		if info.Since > Version || !slices.Contains(released, info.Kind) && info.Since <= releasedVersion {
			t.Errorf("kind %s has Since %d; a new kind needs one above %d, and at most Version (%d)", info.Kind, info.Since, releasedVersion, Version)
		}
	}
}

// Release d82fe44 has this Version, and this many lines of testdata/commands.txt.
const (
	releasedVersion = 5
	releasedFields  = 408
)

// TestEveryFieldStatesItsVersion fails for a new command, or a new field of
// one, until it has a new version in both the list and Command.Since.
func TestEveryFieldStatesItsVersion(t *testing.T) {
	text, err := os.ReadFile("testdata/commands.txt")
	if err != nil {
		t.Fatal(err)
	}
	listed, released := map[string]int{}, 0
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		path, number, _ := strings.Cut(strings.TrimSpace(line), " ")
		version, err := strconv.Atoi(number)
		if err != nil || version > Version {
			t.Fatalf("%s: got version %q, want a number up to Version (%d)", path, number, Version)
		}
		if listed[path] = version; version <= releasedVersion {
			released++
		}
	}
	if released != releasedFields {
		t.Errorf("got %d fields up to version %d, want %d: that version is released, so a new field needs a later one", released, releasedVersion, releasedFields)
	}
	var cmd Command
	eachField(reflect.ValueOf(&cmd).Elem(), "", func(path string) {
		want, ok := listed[path]
		delete(listed, path)
		if !ok {
			t.Errorf("%s is not in testdata/commands.txt; list it with the first version that knows it", path)
		} else if got := cmd.Since(); got != want {
			t.Errorf("a command with %s: got Since %d, want %d", path, got, want)
		}
	})
	for _, path := range slices.Sorted(maps.Keys(listed)) {
		t.Errorf("%s is gone, but logs and older controllers still have it", path)
	}
}

// eachField sets one encoded field below v at a time, calls visit with its path
// of names and CBOR keys, and clears it again.
func eachField(v reflect.Value, path string, visit func(path string)) {
	defer v.SetZero()
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		eachField(v.Elem(), path, visit)
		return
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		eachField(v.Index(0), path, visit)
		return
	case reflect.Array:
		eachField(v.Index(0), path, visit)
		return
	case reflect.Struct:
		if path != "" {
			visit(path)
		}
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() {
				key, _, _ := strings.Cut(f.Tag.Get("cbor"), ",")
				eachField(v.Field(i), strings.TrimPrefix(path+"."+f.Name+"("+key+")", "."), visit)
			}
		}
		return
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("x")
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
	visit(path)
}
