package archive

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"slices"
	"testing"
	"time"

	"bellwether/controller/api"
)

var noon = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

func (s *Set) run(from time.Time, seconds int, calls float64) *Set {
	for i := range seconds {
		s.Add(api.Sample{Time: from.Add(time.Duration(i) * time.Second), Calls: calls}, false)
	}
	return s
}

func measured(a api.Archive) []api.ArchiveStep {
	return slices.DeleteFunc(a.Steps, func(s api.ArchiveStep) bool { return s.Samples == 0 })
}

func TestOneBadSecondShowsForAWeek(t *testing.T) {
	s := new(Set).run(noon, 1799, 2)
	s.Add(api.Sample{Time: noon.Add(1799 * time.Second), Calls: 2, Failures: 40, Failovers: 1}, false)
	s, err := Decode(s.Encode())
	if err != nil {
		t.Fatal(err)
	}
	want := []api.ArchiveStep{{Time: noon, Samples: 1800, Calls: 2, Failures: 40, Interrupted: true}}
	if got := measured(s.Read("week", noon.AddDate(0, 0, 6))); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for _, span := range api.ArchiveSpans {
		if a := s.Read(span, noon.AddDate(0, 0, 7)); len(a.Steps) == 0 || len(measured(a)) > 0 {
			t.Errorf("after a week the %s is not one gap", span)
		}
	}
}

func TestAWrongClockLeavesThePastAlone(t *testing.T) {
	for _, wrong := range []time.Time{noon.AddDate(10, 0, 0).Add(5 * time.Hour), time.Unix(-30, 0), noon.Add(time.Minute)} {
		got := measured(new(Set).run(noon, 3600, 2).run(wrong, 60, 2).Read("day", noon.Add(time.Hour)))
		if len(got) != 12 || slices.ContainsFunc(got, func(s api.ArchiveStep) bool { return s.Calls != 2 }) {
			t.Errorf("after a minute at %v: %+v", wrong, got)
		}
	}
}

func TestADamagedFileIsRefused(t *testing.T) {
	good := new(Set).run(noon, 60, 1).Encode()
	for i := 0; i < len(good); i += 11 {
		flipped := slices.Clone(good)
		flipped[i] ^= 2
		for _, b := range [][]byte{flipped, good[:i]} {
			if _, err := Decode(b); err == nil {
				t.Fatalf("damage at byte %d is accepted", i)
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	good := new(Set).run(noon, 60, 1).Encode()
	f.Add(good[:len(good)-crc32.Size])
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := Decode(binary.BigEndian.AppendUint32(slices.Clone(b), crc32.ChecksumIEEE(b))); err == nil {
			if _, err := json.Marshal(s.Read("hour", noon.Add(time.Minute))); err != nil {
				t.Error(err)
			}
		}
	})
}
