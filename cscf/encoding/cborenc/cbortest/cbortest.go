// Package cbortest checks an encoder that is written with package cborenc against the CBOR
// library's decoder, so that a field which the encoder lacks fails a test. It also checks
// that the records which releases stored without a version number still load whole.
package cbortest

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
)

// RoundTrip encodes seeded random values, and compares what the library decodes. encode
// may first set fields that it does not take from the value.
func RoundTrip[T any](t *testing.T, encode func(*T) []byte) {
	t.Helper()
	for seed := range uint64(200) {
		var in, out T
		fill(reflect.ValueOf(&in).Elem(), rand.New(rand.NewPCG(seed, 0)), false)
		if err := cbor.Unmarshal(encode(&in), &out); err != nil || !reflect.DeepEqual(in, out) {
			t.Fatalf("seed %d: error %v, decoded\n%+v, want\n%+v", seed, err, out, in)
		}
	}
}

// fill sets most exported parts of v, and leaves the others zero. With all it sets
// every one, to a small value.
func fill(v reflect.Value, r *rand.Rand, all bool) {
	if !v.CanSet() || !all && r.IntN(8) == 0 {
		return
	}
	n, width := r.Uint64()>>r.IntN(64), r.IntN(300)
	if all {
		n, width = 101+r.Uint64N(100), 0
	}
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(1.7e9+r.Int64N(1e8), 5e8)))
	case v.Type() == reflect.TypeFor[netip.AddrPort]():
		v.Set(reflect.ValueOf(netip.MustParseAddrPort([]string{"192.0.2.1:5060", "[fe80::1%eth0]:1"}[n%2])))
	case v.Type() == reflect.TypeFor[netip.Addr]():
		v.Set(reflect.ValueOf(netip.AddrFrom4([4]byte{192, 0, 2, byte(n)})))
	case v.CanUint():
		v.SetUint(n)
	case v.CanInt():
		v.SetInt(int64(n) - 100)
	case v.CanFloat():
		v.SetFloat(r.NormFloat64())
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.String:
		v.SetString(fmt.Sprintf("ü%*d", width, n))
	case kind == reflect.Interface: // it has no type to fill
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), r, all)
	case kind == reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, r, all)
		fill(value, r, all)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case kind == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), r, all)
		}
	default:
		if kind == reflect.Slice {
			v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		}
		for i := range v.Len() {
			fill(v.Index(i), r, all)
		}
	}
}
