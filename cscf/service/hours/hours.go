// Package hours reads opening hours, and says whether they include a time and when they
// next begin. Attendants and agent groups use it.
//
// It has no clock and knows no public holidays.
//
// Invariants: hours are those of the wall clock in their time zone, also on the day on
// which that clock is changed. A closed day is closed from midnight to midnight.
//
// Failure modes: an error of a parser is one line that says what to write.
package hours

import (
	"slices"
	"time"
)

const (
	minutesPerDay = 24 * 60
	yearly        = "01-02" // the layout of a date without a year
	horizonYears  = 2       // of Next
)

// Schedule is a set of opening hours. The zero value is always open.
type Schedule struct {
	Zone       *time.Location // nil: UTC
	Week       Week           // nil: all day, every day
	ClosedDays []string       // as 2006-01-02, or 01-02 for every year
}

// Week has the periods that begin on each day.
type Week map[time.Weekday][]Period

// Period is in minutes from midnight. It excludes To, which may be on the next day.
type Period struct{ From, To int }

// Restricted reports whether the schedule has hours or closed days.
func (s Schedule) Restricted() bool { return s.Week != nil || len(s.ClosedDays) > 0 }

func (s Schedule) local(t time.Time) time.Time {
	if s.Zone == nil {
		return t.UTC()
	}
	return t.In(s.Zone)
}

func minuteOf(t time.Time) int { return t.Hour()*60 + t.Minute() }

func (s Schedule) closedOn(t time.Time) bool {
	return slices.Contains(s.ClosedDays, t.Format(time.DateOnly)) || slices.Contains(s.ClosedDays, t.Format(yearly))
}

// Open reports whether a time is within the opening hours.
func (s Schedule) Open(t time.Time) bool {
	t = s.local(t)
	within := func(day time.Weekday, minute int) bool {
		return slices.ContainsFunc(s.Week[day], func(p Period) bool { return p.From <= minute && minute < p.To })
	}
	return (s.Week == nil || within(t.Weekday(), minuteOf(t)) || within((t.Weekday()+6)%7, minuteOf(t)+minutesPerDay)) && !s.closedOn(t)
}

// Next returns the first time from t on that is open, in the schedule's zone. It returns
// the zero time if there is none within two years.
func (s Schedule) Next(t time.Time) time.Time {
	t = s.local(t)
	for horizon := t.AddDate(horizonYears, 0, 0); t.Before(horizon); t = s.candidateAfter(t) {
		if s.Open(t) {
			return t
		}
	}
	return time.Time{}
}

// candidateAfter returns the next start of a period, midnight, or change of the clock.
func (s Schedule) candidateAfter(t time.Time) time.Time {
	minute := minutesPerDay
	if !s.closedOn(t) {
		for _, p := range s.Week[t.Weekday()] {
			if p.From > minuteOf(t) {
				minute = min(minute, p.From)
			}
		}
	}
	next := t.Truncate(time.Minute).Add(time.Duration(minute-minuteOf(t)) * time.Minute)
	if _, change := t.ZoneBounds(); change.After(t) && change.Before(next) {
		return change
	}
	return next
}
