package amr_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"bellwether/media/codec/amr"
	"bellwether/media/codec/amr/amrtest"
)

var formats = []amr.Format{{}, {OctetAligned: true}, {Wideband: true}, {Wideband: true, OctetAligned: true}}

func TestParametersAreKeptOrRefused(t *testing.T) {
	for text, want := range map[string]string{
		"amr-wb; Mode-Set=8, 0;octet-align=1;max-red=220": "AMR-WB;octet-align=1;mode-set=0,8",
		"AMR;octet-align=0;crc=0;robust-sorting=0":        "AMR",

		"AMR;crc=1": "", "AMR;interleaving=4": "", "AMR;robust-sorting=1": "", "AMR;mode-set=8": "", "AMR;mode-set=": "", "AMR;octet-align=2": "", "AMR-WB+": "",
	} {
		if f, ok := amr.Parse(text); ok != (want != "") || ok && f.String() != want {
			t.Errorf("%s is %v, %v; want %q", text, f, ok, want)
		}
	}
}

func TestAPayloadHasItsFramesBehindATable(t *testing.T) {
	frames := []amr.Frame{{Type: amr.NoData}, {Type: 8, Damaged: true, Speech: [60]byte{0xff, 0, 0, 0, 0x02}}, {Type: amr.NoData}}
	for f, want := range map[amr.Format][]byte{
		formats[0]: {0b1111_1111, 0b11_110000, 0b011111_11, 0xfc, 0, 0, 0, 0x08},
		formats[1]: {0xf0, 0xfc, 0xc0, 0x7c, 0xff, 0, 0, 0, 0x02},
	} {
		if got := f.Pack(nil, frames...); !bytes.Equal(got, want) {
			t.Errorf("%v: got % x, want % x", f, got, want)
		}
		if got, err := f.Unpack(nil, want); !slices.Equal(got, frames) {
			t.Errorf("%v: got %v, %v", f, got, err)
		}
	}
}

func TestAMalformedPayloadIsRefused(t *testing.T) {
	for _, f := range formats {
		good := f.Pack(nil, amr.Frame{Type: 7})
		for name, payload := range map[string][]byte{
			"empty": nil, "cut": good[:len(good)-1], "with a byte more": append(good, 0), "with an endless table": bytes.Repeat([]byte{0xff}, 1500),
			"of a reserved type": {0xf6, 0x64}, "of 260 ms": f.Pack(nil, make([]amr.Frame, amr.MaxFrames+1)...),
		} {
			if frames, err := f.Unpack(nil, payload); err == nil || frames != nil {
				t.Errorf("%v %s: got %v, %v", f, name, frames, err)
			}
		}
	}
}

func TestWithoutTheProgramTheErrorNamesThePackage(t *testing.T) {
	amrtest.Uninstall(t)
	_, err := amr.NewStream(formats[0]).Encode(nil, make([]int16, 160))
	if amr.Installed() || err == nil || !strings.Contains(err.Error(), "bellwether-amr") || amr.Failed() != (amr.Failures{Start: 1}) {
		t.Errorf("got %v and %+v", err, amr.Failed())
	}
}

func FuzzPayload(f *testing.F) {
	for _, format := range formats {
		f.Add(format.String()+";mode-set=0,2", format.Pack(nil, amr.Frame{Type: 2}, amr.Frame{Type: amr.NoData}, amr.Frame{Type: 8}))
	}
	f.Fuzz(func(t *testing.T, encoding string, payload []byte) {
		format, _ := amr.Parse(encoding)
		if again, ok := amr.Parse(format.String()); !ok || again != format {
			t.Fatalf("%v is read as %v", format, again)
		}
		if _, ok := amr.Parse(amr.SingleMode(format.String(), format.RequestIn(payload, 0))); !ok {
			t.Fatal("the request selects no mode")
		}
		if frames, err := format.Unpack(nil, payload); err == nil {
			packed := format.Pack(nil, frames...)
			if again, err := format.Unpack(nil, packed); len(packed) != len(payload) || !slices.Equal(again, frames) {
				t.Fatalf("%v is read as %v, %v", frames, again, err)
			}
		}
	})
}
