package attendant

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

const (
	yearly       = "01-02" // the layout of a date without a year
	maxRangeDays = 366
)

var dateRange = regexp.MustCompile(`^((?:\d{4}-)?\d\d-\d\d) *(?:\.\.\.?|…|to|-|/) *((?:\d{4}-)?\d\d-\d\d)$`)

func (r *reader) dates(n *yaml.Node) (dates []string) {
	for _, item := range r.list(n, "closed_days") {
		first := dashes.Replace(item.Value)
		last, ends := first, dateRange.FindStringSubmatch(first)
		if ends != nil {
			first, last = ends[1], ends[2]
		}
		days := r.daysBetween(item, first, last)
		if dates = append(dates, days...); ends != nil {
			r.ranges = append(r.ranges, item.Value, strings.Join(days, ","))
		}
	}
	return dates
}

// daysBetween includes both ends. A yearly range may run over New Year.
func (r *reader) daysBetween(n *yaml.Node, first, last string) (days []string) {
	layout := time.DateOnly
	if len(first) == len(yearly) {
		layout = yearly
	}
	day, errFirst := time.Parse(layout, first)
	if _, errLast := time.Parse(layout, last); errFirst != nil || errLast != nil {
		r.fail(n, "%s is not a date; write such as 2027-03-26, or 12-25 for every year, or a range as 2027-08-01..2027-08-14", quote(n.Value))
		return nil
	}
	for range maxRangeDays {
		if days = append(days, day.Format(layout)); days[len(days)-1] == last {
			return days
		}
		if day = day.AddDate(0, 0, 1); layout == yearly {
			day = day.AddDate(-day.Year(), 0, 0) // the year 0 has a 29 February
		}
	}
	r.fail(n, "%s ends before it begins, or lasts more than a year; write the first day, then the last", quote(n.Value))
	return nil
}

// withoutRanges returns the file with each closed day written out. That is all that a
// node of an earlier release reads, and it may take over the attendant during an upgrade.
func (p *Plan) withoutRanges() ([]byte, error) {
	file := []byte(strings.NewReplacer(p.ranges...).Replace(p.Text))
	if written, err := Parse(file); err != nil || len(written.ranges) > 0 {
		return nil, fmt.Errorf("the ranges of closed_days cannot be stored; write each on one line, and keep the menu within %d kB at 11 bytes a day", MaxSize>>10)
	}
	return file, nil
}
