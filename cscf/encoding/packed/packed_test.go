package packed

import (
	"net/netip"
	"slices"
	"testing"
	"time"
	"unsafe"

	"bellwether/cscf/sipmsg"
)

var flows = []sipmsg.Flow{
	{Node: "n1", Transport: sipmsg.UDP, Local: netip.MustParseAddrPort("192.0.2.1:5060"), Remote: netip.MustParseAddrPort("198.51.100.7:1024")},
	{Node: "n2", Transport: sipmsg.TCP, Local: netip.MustParseAddrPort("[2001:db8::1]:5060"), Remote: netip.MustParseAddrPort("[fe80::1%eth0]:65535"), Conn: 1 << 63},
	{Remote: netip.MustParseAddrPort("[::ffff:192.0.2.1]:1")},
	{},
}

func TestAPieceIsReadAsItWasWritten(t *testing.T) {
	at := time.UnixMicro(1_700_000_000_123_456)
	var w Writer
	w.Number(1 << 63)
	w.Fixed(7)
	w.Bool(true)
	w.Text("alice")
	w.Texts([]string{"", "b"})
	w.Texts(nil)
	w.Like("alice", "alice")
	w.Like("", "alice")
	w.Like("bob", "alice")
	w.Time(at)
	w.Time(time.Time{})
	for _, f := range flows {
		w.Flow(f)
	}
	p := w.Piece()
	r := Of(p.Bytes()).Read()
	if n, f, b := r.Number(), r.Fixed(), r.Bool(); n != 1<<63 || f != 7 || !b {
		t.Errorf("numbers: %d, %d, %v", n, f, b)
	}
	text := r.Text()
	if text != "alice" || unsafe.StringData(text) != &p.Bytes()[len("\x80\x80\x80\x80\x80\x80\x80\x80\x80\x01")+8+1+1] {
		t.Errorf("%q, or a copy", text)
	}
	if l, none := r.Texts(), r.Texts(); !slices.Equal(l, []string{"", "b"}) || none != nil {
		t.Errorf("lists: %q, %q", l, none)
	}
	if a, b, c := r.Like("alice"), r.Like("alice"), r.Like("alice"); a != "alice" || b != "" || c != "bob" {
		t.Errorf("texts like alice: %q, %q, %q", a, b, c)
	}
	if a, b := r.Time(), r.Time(); !a.Equal(at) || !b.IsZero() {
		t.Errorf("times: %v, %v", a, b)
	}
	for _, want := range flows {
		if f := r.Flow(); f != want {
			t.Errorf("flow %v, want %v", f, want)
		}
	}
	if err := r.Err(); err != nil {
		t.Error(err)
	}
}

func TestAPieceThatIsCutIsAnError(t *testing.T) {
	var w Writer
	w.Text("alice")
	w.Flow(flows[1])
	p := w.Piece()
	read := func(p Piece) error {
		r := p.Read()
		r.Text()
		r.Flow()
		return r.Err()
	}
	for n := range p {
		if read(p[:n]) == nil {
			t.Errorf("the first %d bytes of %d pass", n, len(p))
		}
	}
	if err := read(p + "x"); err == nil {
		t.Error("a byte more passes")
	}
}

// FuzzReader reads anything as anything.
func FuzzReader(f *testing.F) {
	var w Writer
	w.Flow(flows[1])
	f.Add(w.Piece().Bytes(), []byte{7})
	f.Fuzz(func(t *testing.T, piece, kinds []byte) {
		r := Of(piece).Read()
		for _, k := range kinds {
			switch k % 8 {
			case 0:
				r.Number()
			case 1:
				r.Fixed()
			case 2:
				r.Text()
			case 3:
				if n := len(r.Texts()); n > len(piece) {
					t.Fatalf("%d texts of %d bytes", n, len(piece))
				}
			case 4:
				r.Like("x")
			case 5:
				r.Time()
			case 6:
				r.Count()
			default:
				r.Flow()
			}
		}
	})
}
