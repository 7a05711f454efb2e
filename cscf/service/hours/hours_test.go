package hours

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const office = "mon-fri 09:00-12:00, 13:00-17:00; sat 10:00-12:00"

func TestTheNextOpening(t *testing.T) {
	const berlin, never = "Europe/Berlin", "0001-01-01T00:00:00Z"
	for _, c := range []struct{ name, week, zone, closed, at, want string }{
		{"without hours it is now", "", "", "", "2027-01-03T03:00:07Z", "2027-01-03T03:00:07Z"},
		{"the last second is open", office, berlin, "", "2027-01-04T10:59:59Z", "2027-01-04T11:59:59+01:00"},
		{"the end of a period is closed", office, berlin, "", "2027-01-04T11:00:00Z", "2027-01-04T13:00:00+01:00"},
		{"summer time begins over the weekend", office, berlin, "", "2027-03-27T12:00:30Z", "2027-03-29T09:00:00+02:00"},
		{"summer time ends over the weekend", office, berlin, "", "2027-10-30T12:00:00Z", "2027-11-01T09:00:00+01:00"},
		{"the clock skips the start", "sun 02:30-04:00", berlin, "", "2027-03-27T12:00:00Z", "2027-03-28T03:00:00+02:00"},
		{"the clock skips the period", "sun 02:15-02:45", berlin, "", "2027-03-27T12:00:00Z", "2027-04-04T02:15:00+02:00"},
		{"a repeated hour opens the first time", "sun 02:15-02:45", berlin, "", "2027-10-30T12:00:00Z", "2027-10-31T02:15:00+02:00"},
		{"a repeated hour opens again", "sun 02:15-02:45", berlin, "", "2027-10-31T00:50:00Z", "2027-10-31T02:15:00+01:00"},
		{"the clock skips midnight", "", "America/Santiago", "2024-09-07", "2024-09-07T12:00:00Z", "2024-09-08T01:00:00-03:00"},
		{"closed days run over New Year", office, berlin, "12-24..01-02; 2041-01-03", "2040-12-24T10:00:00Z", "2041-01-04T09:00:00+01:00"},
		{"a night goes on after a closed day", "fri 22:00-06:00", "UTC", "01-01", "2027-01-01T23:00:00Z", "2027-01-02T00:00:00Z"},
		{"pasted text is read", "Saturday – Mon:\u00a09:00 – 17:00\r\nTue, wed closed;", " UTC ", "", "2027-01-05T10:00:00Z", "2027-01-09T09:00:00Z"},
		{"no day has hours", "mon-sun closed", "UTC", "", "2027-01-01T00:00:00Z", never},
		{"every day is closed", office, berlin, "01-01..12-31", "2027-01-01T00:00:00Z", never},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := Parse(c.week, c.zone, c.closed)
			at, _ := time.Parse(time.RFC3339, c.at)
			if got := s.Next(at).Format(time.RFC3339); err != nil || got != c.want {
				t.Errorf("got %s, %v; want %s", got, err, c.want)
			}
		})
	}
}

func TestMistakesAreNamed(t *testing.T) {
	for _, c := range []struct{ week, zone, closed, want string }{
		{office, "", "", "need a time zone"},
		{"", "", "12-25", "need a time zone"},
		{office, "Berlin", "", `"Berlin" is unknown`},
		{office, "Local", "", "is unknown"},
		{"09:00-17:00", "UTC", "", "not days with their hours"},
		{"mon-fri", "UTC", "", "not days with their hours"},
		{"mo-fr 09:00-17:00", "UTC", "", `"mo" is not a day`},
		{"mon 9-17", "UTC", "", "not a period"},
		{"mon 9:00-5:00", "UTC", "", "24-hour time"},
		{"mon 09:00-17:00, sat 10:00-12:00", "UTC", "", "write a semicolon"},
		{office + "; fri 18:00-19:00", "UTC", "", "Friday has opening hours twice"},
		{"", "UTC", "25.12.", "not a date"},
		{"", "UTC", strings.Repeat("12-25,", 200), "more than 1024"},
	} {
		if _, err := Parse(c.week, c.zone, c.closed); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// FuzzParse compares Next with a search minute by minute.
func FuzzParse(f *testing.F) {
	f.Add(office, "12-24..01-02", uint32(1806148800))
	f.Add("sat-sun 22:00-02:15", "2027-10-02", uint32(1822400000))
	f.Fuzz(func(t *testing.T, week, closed string, unix uint32) {
		s, err := Parse(week, "Australia/Lord_Howe", closed)
		if strings.Contains(fmt.Sprint(err), "\n") {
			t.Errorf("the error has several lines: %v", err)
		}
		at := time.Unix(int64(unix), 0).Truncate(time.Minute)
		next := s.Next(at)
		for end := at.AddDate(0, 0, 8); at.Before(end) && !at.Equal(next); at = at.Add(time.Minute) {
			if s.Open(at) {
				t.Fatalf("open at %v, but Next is %v", at, next)
			}
		}
	})
}

func TestAZoneIsFoundInAnyLetterCase(t *testing.T) {
	for _, want := range []string{"Europe/Berlin", "UTC", "US/Eastern", "Etc/GMT+1", "EST5EDT", "America/Port-au-Prince", "Africa/Dar_es_Salaam", "Antarctica/McMurdo"} {
		for _, text := range []string{strings.ToLower(want), strings.ToUpper(want), " " + want} {
			if s, err := Parse("", text, "12-25"); err != nil || s.Zone.String() != want || ZoneName(text) != want {
				t.Errorf("%q is %v, stored as %q: %v", text, s.Zone, ZoneName(text), err)
			}
		}
	}
	if _, err := Parse("", "local", ""); err == nil {
		t.Error("the machine's own zone is taken")
	}
}
