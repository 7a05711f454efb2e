package attendant

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"bellwether/cscf/service/hours"
)

// Open reports whether a time is within the opening hours.
func (p *Plan) Open(now time.Time) bool { return p.hours.Open(now) }

func (r *reader) check(n *yaml.Node, err error) {
	if err != nil {
		r.fail(n, "%v", err)
	}
}

func (r *reader) zone(n *yaml.Node) *time.Location {
	zone, err := hours.ParseZone(r.scalar(n, "timezone"))
	r.check(n, err)
	return zone
}

func (r *reader) week(n *yaml.Node) hours.Week {
	if n.Kind == yaml.ScalarNode && n.Tag != "!!null" {
		r.weekAsMapping(n)
	}
	week := hours.Week{}
	r.mapping(n, "hours", func(key, value *yaml.Node) {
		var periods []hours.Period
		for _, item := range r.list(value, "the opening time") {
			if !strings.EqualFold(item.Value, "closed") {
				p, err := hours.ParsePeriod(item.Value)
				r.check(item, err)
				periods = append(periods, p)
			}
		}
		r.check(key, week.Add(key.Value, periods))
	})
	return week
}

// weekAsMapping rewrites hours that are one text, as 'hours set' takes them.
func (r *reader) weekAsMapping(n *yaml.Node) {
	rules, err := hours.Rules(n.Value)
	r.check(n, err)
	*n = yaml.Node{Kind: yaml.MappingNode, Line: n.Line}
	for _, rule := range rules {
		n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Line: n.Line, Value: rule.Days}, &yaml.Node{Kind: yaml.ScalarNode, Line: n.Line, Value: rule.Periods})
	}
	r.respelt = true
}

func (r *reader) dates(n *yaml.Node) (dates []string) {
	for _, item := range r.list(n, "closed_days") {
		days, isRange, err := hours.ParseDates(item.Value)
		r.check(item, err)
		if dates = append(dates, days...); isRange {
			r.ranges = append(r.ranges, item.Value, strings.Join(days, ","))
		}
	}
	return dates
}

// withoutRanges returns the file with each closed day written out, and in the one notation of menus. That is all that a
// node of an earlier release reads, and it may take over the attendant during an upgrade.
func (p *Plan) withoutRanges() ([]byte, error) {
	file := []byte(strings.NewReplacer(p.ranges...).Replace(cmp.Or(p.respelt, p.Text)))
	if written, err := Parse(file); err != nil || len(written.ranges) > 0 {
		return nil, fmt.Errorf("the ranges of closed_days cannot be stored; write each on one line, and keep the menu within %d kB at 11 bytes a day", MaxSize>>10)
	}
	return file, nil
}
