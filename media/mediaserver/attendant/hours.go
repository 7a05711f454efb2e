package attendant

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // a minimal system has no time zones

	"go.yaml.in/yaml/v3"
)

const minutesPerDay = 24 * 60

type hours struct {
	zone       *time.Location
	week       map[time.Weekday][]period // nil: always open
	closedDays []string                  // as 2006-01-02, or 01-02 for every year
}

// period is in minutes from midnight. It may end on the next day.
type period struct{ from, to int }

// Open reports whether a time is within the opening hours.
func (p *Plan) Open(now time.Time) bool {
	h := p.hours
	now = now.In(h.zone)
	if slices.Contains(h.closedDays, now.Format(time.DateOnly)) || slices.Contains(h.closedDays, now.Format(yearly)) {
		return false
	}
	within := func(day time.Weekday, minute int) bool {
		return slices.ContainsFunc(h.week[day], func(p period) bool { return p.from <= minute && minute < p.to })
	}
	minute := now.Hour()*60 + now.Minute()
	return h.week == nil || within(now.Weekday(), minute) || within((now.Weekday()+6)%7, minute+minutesPerDay)
}

func (r *reader) zone(n *yaml.Node) *time.Location {
	name := r.scalar(n, "timezone")
	zone, err := time.LoadLocation(name)
	if err != nil || name == "Local" {
		r.fail(n, "the time zone %s is unknown; write a name such as Europe/Berlin", quote(name))
		return time.UTC
	}
	return zone
}

// dashes are what word processors make of a hyphen.
var dashes = strings.NewReplacer("–", "-", "—", "-", "−", "-", "‑", "-")

func (r *reader) week(n *yaml.Node) map[time.Weekday][]period {
	week := map[time.Weekday][]period{}
	r.mapping(n, "hours", func(key, value *yaml.Node) {
		var periods []period
		for _, item := range r.list(value, "the opening time") {
			if !strings.EqualFold(item.Value, "closed") {
				periods = append(periods, r.period(item))
			}
		}
		for _, day := range r.days(key) {
			if _, twice := week[day]; twice {
				r.fail(key, "%s has opening hours twice; write its periods in one line, with commas", day)
			}
			week[day] = periods
		}
	})
	return week
}

// days reads "mon", "mon-fri" or "sat, sun".
func (r *reader) days(n *yaml.Node) (days []time.Weekday) {
	weekday := func(name string) time.Weekday {
		name = strings.ToLower(strings.TrimSpace(name))
		for d := range time.Weekday(7) {
			if len(name) >= 3 && strings.HasPrefix(strings.ToLower(d.String()), name) {
				return d
			}
		}
		r.fail(n, "%s is not a day; write such as mon, mon-fri or sat, sun", quote(name))
		return 0
	}
	for part := range strings.SplitSeq(dashes.Replace(n.Value), ",") {
		first, last, isRange := strings.Cut(part, "-")
		day := weekday(first)
		for days = append(days, day); isRange && day != weekday(last); days = append(days, day) {
			day = (day + 1) % 7
		}
	}
	return days
}

var periodPattern = regexp.MustCompile(`^(\d\d?):([0-5]\d) *- *(\d\d?):([0-5]\d)$`)

func (r *reader) period(n *yaml.Node) period {
	var p period
	if m := periodPattern.FindStringSubmatch(dashes.Replace(n.Value)); m != nil {
		number := func(i int) int { n, _ := strconv.Atoi(m[i]); return n }
		p = period{number(1)*60 + number(2), number(3)*60 + number(4)}
		if p.to < p.from && len(m[3]) == 1 {
			r.fail(n, "%s ends before it begins; write a 24-hour time, such as 17:00, or 05:00 for the next morning", quote(n.Value))
		}
	}
	if p.from == p.to || p.from >= minutesPerDay || p.to > minutesPerDay {
		r.fail(n, "%s is not a period; write such as 09:00-17:00, or 00:00-24:00", quote(n.Value))
	}
	if p.to < p.from {
		p.to += minutesPerDay
	}
	return p
}
