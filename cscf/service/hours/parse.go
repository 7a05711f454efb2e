package hours

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // a minimal system has no time zones

	"bellwether/cscf/service/vet"
)

const (
	// MaxText is the longest text of a week, or of closed days, in bytes.
	MaxText      = 1024
	maxRangeDays = 366
)

// ErrNoZone means that there are hours or closed days without a time zone.
var ErrNoZone = errors.New("opening hours and closed days need a time zone; give one such as Europe/Berlin")

// typography undoes what word processors make of a hyphen and a space.
var typography = strings.NewReplacer("–", "-", "—", "-", "−", "-", "‑", "-", "\u00a0", " ")

var (
	periodPattern = regexp.MustCompile(`^(\d\d?):([0-5]\d) *- *(\d\d?):([0-5]\d)$`)
	rangePattern  = regexp.MustCompile(`^((?:\d{4}-)?\d\d-\d\d) *(?:\.\.\.?|…|to|-|/) *((?:\d{4}-)?\d\d-\d\d)$`)
	rulePattern   = regexp.MustCompile(`(?i)^([^\d:]+?)[\s:]*(\d.*|closed)$`)
)

// Parse reads the texts of [ParseWeek], [ParseZone] and [ParseClosedDays]. Each may be empty,
// and the zone in any letter case.
func Parse(week, zone, closedDays string) (s Schedule, err error) {
	if s.Week, err = ParseWeek(week); err != nil {
		return Schedule{}, err
	}
	if s.ClosedDays, err = ParseClosedDays(closedDays); err != nil {
		return Schedule{}, err
	}
	if zone = ZoneName(zone); zone == "" && s.Restricted() {
		return Schedule{}, ErrNoZone
	}
	if s.Zone, err = ParseZone(zone); err != nil {
		return Schedule{}, err
	}
	return s, nil
}

// ParseZone reads a name of the IANA database; "" is UTC. It refuses the machine's own
// zone, which may differ between nodes.
func ParseZone(name string) (*time.Location, error) {
	if zone, ok := loadZone(name); ok {
		return zone, nil
	}
	if spelt := ZoneName(name); spelt != name {
		return nil, fmt.Errorf("the time zone %.60q is unknown; write %s", name, spelt)
	}
	return nil, fmt.Errorf("the time zone %.60q is unknown; write a name such as Europe/Berlin", name)
}

func loadZone(name string) (_ *time.Location, ok bool) {
	if zone, ok := zones.Load(name); ok {
		return zone.(*time.Location), true
	}
	zone, err := time.LoadLocation(name)
	if err != nil || name == "Local" {
		return nil, false
	}
	zones.Store(name, zone)
	return zone, true
}

// CheckZone doubts a zone that is known, but lacks the summer time of those who name it.
func CheckZone(name string) error {
	name = strings.TrimSpace(name)
	if cities, ok := map[string]string{
		"EST": "America/New_York or America/Panama", "MST": "America/Denver or America/Phoenix", "GMT": "Europe/London or UTC",
	}[name]; ok {
		return vet.Doubtf(name, "the time zone %s has no summer time; write a name such as %s", name, cities)
	}
	return nil
}

// zones spares each call the reading of a file.
var zones sync.Map

// items splits a list, and leaves out what is empty.
func items(text, separators string) (all []string) {
	for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(separators, r) }) {
		if item = strings.TrimSpace(item); item != "" {
			all = append(all, item)
		}
	}
	return all
}

// ParseWeek reads "mon-fri 09:00-12:00, 13:00-17:00; sat 10:00-12:00". A day that is not
// named is closed. An empty text gives nil.
func ParseWeek(text string) (Week, error) {
	if len(text) > MaxText {
		return nil, fmt.Errorf("the opening hours have %d bytes, more than %d", len(text), MaxText)
	}
	rules, err := Rules(text)
	if err != nil {
		return nil, err
	}
	var week Week
	for _, rule := range rules {
		var periods []Period
		for _, item := range items(rule.Periods, ",") {
			if strings.EqualFold(item, "closed") {
				continue
			}
			p, err := ParsePeriod(item)
			if err != nil && rulePattern.MatchString(item) {
				return nil, fmt.Errorf("%.60q follows a comma; write a semicolon before further days", item)
			} else if err != nil {
				return nil, err
			}
			periods = append(periods, p)
		}
		if week == nil {
			week = Week{}
		}
		if err := week.Add(rule.Days, periods); err != nil {
			return nil, err
		}
	}
	return week, nil
}

// Rule is a part of the text of a week, such as "mon-fri" and "09:00-12:00, 13:00-17:00".
type Rule struct{ Days, Periods string }

// Rules splits the text of a week.
func Rules(text string) (all []Rule, _ error) {
	for _, rule := range items(typography.Replace(text), ";\n") {
		parts := rulePattern.FindStringSubmatch(rule)
		if parts == nil {
			return nil, fmt.Errorf("%.60q is not days with their hours; write such as mon-fri 09:00-17:00", rule)
		}
		all = append(all, Rule{Days: parts[1], Periods: parts[2]})
	}
	return all, nil
}

// Add gives periods to days, which are written as "mon", "mon-fri" or "sat, sun".
func (w Week) Add(days string, periods []Period) error {
	for part := range strings.SplitSeq(typography.Replace(days), ",") {
		from, to, isRange := strings.Cut(part, "-")
		first, err := weekday(from)
		last := first
		if err == nil && isRange {
			last, err = weekday(to)
		}
		if err != nil {
			return err
		}
		for i := range (last-first+7)%7 + 1 {
			day := (first + i) % 7
			if _, twice := w[day]; twice {
				return fmt.Errorf("%s has opening hours twice; write its periods together, with commas", day)
			}
			w[day] = periods
		}
	}
	return nil
}

func weekday(name string) (time.Weekday, error) {
	name = strings.ToLower(strings.TrimSpace(name))
	for d := range time.Weekday(7) {
		if len(name) >= 3 && strings.HasPrefix(strings.ToLower(d.String()), name) {
			return d, nil
		}
	}
	return 0, fmt.Errorf("%.60q is not a day; write such as mon, mon-fri or sat, sun", name)
}

// ParsePeriod reads "09:00-17:00", or "22:00-06:00" for a night.
func ParsePeriod(text string) (Period, error) {
	var p Period
	if m := periodPattern.FindStringSubmatch(typography.Replace(text)); m != nil {
		number := func(i int) int { n, _ := strconv.Atoi(m[i]); return n }
		p = Period{number(1)*60 + number(2), number(3)*60 + number(4)}
		if p.To < p.From && len(m[3]) == 1 {
			return Period{}, fmt.Errorf("%.60q ends before it begins; write a 24-hour time, such as 17:00, or 05:00 for the next morning", text)
		}
	}
	if p.From == p.To || p.From >= minutesPerDay || p.To > minutesPerDay {
		return Period{}, fmt.Errorf("%.60q is not a period; write such as 09:00-17:00, or 00:00-24:00", text)
	}
	if p.To < p.From {
		p.To += minutesPerDay
	}
	return p, nil
}

// ParseClosedDays reads a list of what [ParseDates] reads, with commas or semicolons.
func ParseClosedDays(text string) (days []string, _ error) {
	if len(text) > MaxText {
		return nil, fmt.Errorf("the closed days have %d bytes, more than %d", len(text), MaxText)
	}
	for _, item := range items(text, ",;\n") {
		some, _, err := ParseDates(item)
		if err != nil {
			return nil, err
		}
		days = append(days, some...)
	}
	return days, nil
}

// ParseDates returns the days of "2027-03-26", of "12-25" for every year, or of a range
// such as "12-24..01-02", which includes both ends and lasts at most a year.
func ParseDates(text string) (days []string, isRange bool, _ error) {
	first := typography.Replace(text)
	last, ends := first, rangePattern.FindStringSubmatch(first)
	if ends != nil {
		first, last = ends[1], ends[2]
	}
	layout := time.DateOnly
	if len(first) == len(yearly) {
		layout = yearly
	}
	day, errFirst := time.Parse(layout, first)
	if _, errLast := time.Parse(layout, last); errFirst != nil || errLast != nil {
		return nil, false, fmt.Errorf("%.60q is not a date; write such as 2027-03-26, or 12-25 for every year, or a range as 2027-08-01..2027-08-14", text)
	}
	for range maxRangeDays {
		if days = append(days, day.Format(layout)); days[len(days)-1] == last {
			return days, ends != nil, nil
		}
		if day = day.AddDate(0, 0, 1); layout == yearly {
			day = day.AddDate(-day.Year(), 0, 0) // the year 0 has a 29 February
		}
	}
	return nil, false, fmt.Errorf("%.60q ends before it begins, or lasts more than a year; write the first day, then the last", text)
}
