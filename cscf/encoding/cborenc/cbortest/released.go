package cbortest

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/fxamacker/cbor/v2"
)

// Released checks that T keeps every field of a record as each release stored it, in
// testdata/released/COMMIT/file. A file is CBOR or, by its extension, JSON. marshal is the
// encoder that the record is stored with. retired names the fields that no code reads, at any depth.
//
// With WRITE_RELEASE=COMMIT in the environment it first writes a missing file, with all fields set.
func Released[T any](t *testing.T, file string, marshal func(any) ([]byte, error), retired ...string) {
	t.Helper()
	const dir = "testdata/released"
	if commit := os.Getenv("WRITE_RELEASE"); commit != "" {
		if err := writeSample[T](filepath.Join(dir, commit, file), marshal); err != nil {
			t.Fatal(err)
		}
	}
	paths, err := filepath.Glob(filepath.Join(dir, "*", file))
	if len(paths) == 0 {
		t.Fatalf("no release has %s: %v", file, err)
	}
	unmarshal := cbor.Unmarshal
	if filepath.Ext(file) == ".json" {
		unmarshal = json.Unmarshal
	}
	for _, path := range paths {
		var record T
		var got, want any
		stored, err := os.ReadFile(path)
		if err = errors.Join(err, unmarshal(stored, &record), unmarshal(stored, &want)); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		again, err := marshal(&record)
		if err = errors.Join(err, unmarshal(again, &got)); err == nil {
			err = contains("", got, want, retired)
		}
		if err != nil {
			t.Errorf("%s, read and stored again: %v", path, err)
		}
	}
}

func writeSample[T any](path string, marshal func(any) ([]byte, error)) error {
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	var record T
	fill(reflect.ValueOf(&record).Elem(), rand.New(rand.NewPCG(0, 0)), true)
	encoded, err := marshal(&record)
	if err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, encoded, 0o644))
}

// contains returns an error unless got equals want, apart from additional and retired keys of maps.
func contains(path string, got, want any, retired []string) (err error) {
	g, w := reflect.ValueOf(got), reflect.ValueOf(want)
	switch {
	case reflect.DeepEqual(got, want):
	case g.Kind() == reflect.Map && w.Kind() == reflect.Map:
		for key, value := range w.Seq2() {
			if slices.Contains(retired, fmt.Sprint(key)) {
				continue
			}
			var found any
			if v := g.MapIndex(key); v.IsValid() {
				found = v.Interface()
			}
			err = errors.Join(err, contains(fmt.Sprint(path, ".", key), found, value.Interface(), retired))
		}
	case g.Kind() == reflect.Slice && w.Kind() == reflect.Slice && g.Len() == w.Len():
		for i := range w.Len() {
			err = errors.Join(err, contains(fmt.Sprint(path, "[", i, "]"), g.Index(i).Interface(), w.Index(i).Interface(), retired))
		}
	default:
		err = fmt.Errorf("%s: got %v, want %v", path, got, want)
	}
	return err
}
