package pdu

import (
	"bytes"
	"encoding/hex"
	"errors"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

var stamp = time.Date(2026, 12, 30, 4, 0, 0, 0, time.UTC)

func octets(text string) []byte {
	b, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	if err != nil {
		panic(err)
	}
	return b
}

const submission = "00 01 00 06915155100099 11 01 00 0b915155100000f2 00 00 04 f4f29c0e"

func parse(b []byte) (Submit, error) {
	rp, err := ParseRP(b)
	if err != nil {
		return Submit{}, err
	}
	return ParseSubmit(rp.TPDU, stamp)
}

func TestTheBodiesOfOneText(t *testing.T) {
	s, err := parse(octets(submission))
	if err != nil || s.To.String() != "+15550100002" || Join(s.Content) != "test" {
		t.Fatalf("got %+v, %v", s, err)
	}
	deliver := Deliver{From: NewAddress("+15550100001"), At: stamp, Content: s.Content}.Encode()
	for want, got := range map[string][]byte{
		"03 01 41 09 01 00 62210340000000": SubmitReport(1, stamp),
		"05 01 01 01":                      RPError(1, UnassignedNumber),

		"01 07 06915155100099 00 17 04 0b915155100000f1 00 00 62210340000000 04 f4f29c0e": RPData(7, NewAddress("+1555010099"), deliver),

		"06 00 0b915155100000f2 62210340000000 62210350000000 46": EndReport(s.BeginReport(stamp), Expired, stamp.Add(time.Hour)),
	} {
		if !bytes.Equal(got, octets(want)) {
			t.Errorf("got %x, want %s", got, want)
		}
	}
}

func TestValidity(t *testing.T) {
	for fields, want := range map[string]time.Duration{
		"01 ": 0, "11 00": 5 * time.Minute, "11 8f": 12 * time.Hour, "11 a7": day, "11 c4": 30 * day, "11 ff": 63 * 7 * day,
		"19 62210370000040": 2 * time.Hour, "19 62210370000048": 4 * time.Hour, "19 52210370000000": time.Second,
		"09 01a70000000000": day, "09 82005a00000000": 90 * time.Second, "09 03100300000000": 90 * time.Minute, "09 ffffffffffffff": 0,
	} {
		s, err := ParseSubmit(octets(fields[:2]+"00 0281 21 00 00"+fields[2:]+"01 41"), stamp)
		if err != nil || s.Validity != want || Join(s.Content) != "A" {
			t.Errorf("%s: got %+v, %v; want %v", fields, s, err, want)
		}
	}
}

func TestMalformedSubmissions(t *testing.T) {
	for name, tpdu := range map[string]string{
		"the text is cut":             "01 00 0281 21 00 00 04 f4f29c",
		"the text is too long":        "01 00 0281 21 00 04 8d" + strings.Repeat("00", 141),
		"the number is too long":      "01 00 1681 1111111111111111111111 00 00 00",
		"the header is missing":       "41 00 0281 21 00 00 00",
		"the header exceeds the text": "41 00 0281 21 00 08 02 ff00",
		"it is no SMS-SUBMIT":         "03 00 0281 21 00 00 00",
	} {
		if _, err := ParseSubmit(octets(tpdu), stamp); !errors.Is(err, IncorrectMessage) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestATextIsSplitBetweenCharacters(t *testing.T) {
	x := func(n int) string { return strings.Repeat("x", n) }
	for text, lengths := range map[string][]byte{
		x(160): {160}, x(161): {160, 15}, x(158) + "€": {160}, x(152) + "€" + x(7): {159, 16},
		x(69) + "я": {140}, x(70) + "я": {140, 14}, x(66) + "😀" + x(3): {138, 16},
		string(gsmBasic): {128}, "\x1b": {2}, x(153*MaxParts + 1): nil, x(153 * MaxParts): bytes.Repeat([]byte{160}, MaxParts),
	} {
		var got []byte
		for _, c := range Split(text, 1) {
			got = append(got, c.Length)
		}
		if !bytes.Equal(got, lengths) {
			t.Errorf("%.200q: got the lengths %d, want %d", text, got, lengths)
		}
	}
}

func TestAHandsetMaySplitACharacter(t *testing.T) {
	first, _ := ParseSubmit(octets("41 00 0281 21 00 08 09 06 0804 1234 0201 d83d"), stamp)
	second, _ := ParseSubmit(octets("41 01 0281 21 00 08 09 06 0804 1234 0202 de00"), stamp)
	if got := Join(first.Content, second.Content); got != "😀" || second.Part() != (Part{0x1234, 2, 2}) {
		t.Errorf("got %q, %+v", got, second.Part())
	}
}

// FuzzSubmit: whatever is accepted can be read, and is delivered unchanged.
func FuzzSubmit(f *testing.F) {
	f.Add(octets(submission))
	f.Add(octets("00 01 00 00 10 51 00 02d0 21 00 00 ff 08 05000301020182"))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := parse(b)
		if err != nil {
			return
		}
		d, err := ParseDeliver(Deliver{From: s.To, At: stamp, Content: s.Content}.Encode())
		if err != nil || d.From.String() != s.To.String() || d.Part() != s.Part() || d.IsText() != s.IsText() || Join(d.Content) != Join(s.Content) {
			t.Errorf("%+v is delivered as %+v, %v", s, d, err)
		}
	})
}

// FuzzText: any text survives its way through short messages.
func FuzzText(f *testing.F) {
	f.Add(strings.Repeat("{é}@", 60))
	f.Add(strings.Repeat("я😀", 60))
	f.Fuzz(func(t *testing.T, text string) {
		var parts []Content
		for i, c := range Split(text, 7) {
			d, err := ParseDeliver(Deliver{From: NewAddress(text), At: stamp, Content: c}.Encode())
			if parts = append(parts, d.Content); err != nil || int(d.Part().Number) != i+1 {
				t.Fatalf("part %d is %+v, %v", i+1, d, err)
			}
		}
		if got := Join(parts...); got != text && parts != nil && utf8.ValidString(text) {
			t.Errorf("got %q", got)
		}
	})
}
