//go:build integration || soak

package release

import (
	"maps"
	"strings"
	"testing"
	"time"
)

const (
	expiryMargin   = time.Hour // so that nothing expires during a test
	pnCDRRetention = 30 * 24 * time.Hour
)

// eachStored is eachReleaseWith for a test that runs on the stored data. The release
// that it gets has a program, and lacks what has expired by that program's clock.
func eachStored(t *testing.T, match func(*release) bool, test func(*testing.T, *release)) {
	eachReleaseWith(t, match, func(t *testing.T, r *release) {
		now, binary := r.clock(t)
		r.binary = binary
		if dropped := r.dropExpired(t, now); len(dropped) > 0 {
			t.Logf("expired, and checked only with the tag soak: %s", strings.Join(dropped, "; "))
		}
		if r.validAt(t, now) {
			test(t, r)
		} else {
			t.Logf("the certificates are not valid on %s, so only the tag soak checks this data", now.Format(time.DateOnly))
		}
	})
}

func (r *release) recordedAt(t *testing.T) time.Time {
	var audit struct{ Entries []struct{ At time.Time } }
	convert(t, r.contents.State["audit"], &audit)
	return audit.Entries[len(audit.Entries)-1].At
}

// validAt reports whether the stored certificates are valid. That of the access expires first.
func (r *release) validAt(t *testing.T, now time.Time) bool {
	var accesses []struct{ Until time.Time }
	convert(t, r.contents.State["access list"], &accesses)
	return now.After(r.recordedAt(t)) && !expired(accesses[0].Until, now)
}

// dropExpired removes what has expired from the expected contents, and names it.
func (r *release) dropExpired(t *testing.T, now time.Time) (dropped []string) {
	c := &r.contents
	for i, a := range c.Phones {
		line := "user show " + a.AOR
		var user struct{ Expires time.Time }
		convert(t, c.Registered[line], &user)
		// One without a date ends in steady time, which stands while the data is stored.
		if a.Port != 0 && !user.Expires.IsZero() && expired(user.Expires, now) {
			delete(c.Registered, line)
			c.Phones[i].expired = true
			dropped = append(dropped, "the registration of "+a.AOR)
		}
	}
	if v := c.Voicemail; v != nil && expired(parseDate(t, v.MessageUntil), now) {
		v.Message = nil
		dropMessages(c.NodeOnly)
		dropped = append(dropped, "the voice message")
	}
	if s := c.Services; s != nil && expired(parseDate(t, s.Text.Until), now) {
		s.Text = nil
		delete(c.State, "sms list")
		dropped = append(dropped, "the texts")
	}
	if pn := c.PN; pn != nil {
		if expired(parseDate(t, pn.Voicemail.MessageUntil), now) {
			pn.Voicemail.Message = nil
			dropMessages(pn.State)
			dropped = append(dropped, "the PN's voice message")
		}
		var list struct{ Records []struct{ Start time.Time } }
		convert(t, pn.State["cdr list"], &list)
		// Records are deleted by the day.
		if n := len(list.Records); n > 0 && expired(list.Records[n-1].Start.Truncate(24*time.Hour).Add(pnCDRRetention), now) {
			delete(pn.State, "cdr list")
			dropped = append(dropped, "the PN's call record")
		}
	}
	return dropped
}

// dropMessages removes what counts voice messages, and the mailboxes that are set aside.
func dropMessages(outputs map[string]any) {
	maps.DeleteFunc(outputs, func(line string, _ any) bool { return line == "voicemail list" || strings.Contains(line, "~") })
}

func expired(until, now time.Time) bool { return now.Add(expiryMargin).After(until) }

func parseDate(t *testing.T, text string) time.Time {
	t.Helper()
	date, err := time.Parse(time.DateOnly, text)
	check(t, err)
	return date
}

func TestOnlyWhatHasExpiredIsLeftOut(t *testing.T) {
	for _, tt := range []struct {
		name, release, date string
		dropped             int
		valid               bool
	}{
		{"nothing on the day after a release", "8ff2034", "2026-12-31", 0, true},
		{"the shortest registration first", "8ff2034", "2027-12-29", 1, true},
		{"registrations and voice messages after a year", "8ff2034", "2027-12-31", 5, true},
		{"nothing before the texts", "07e0b42", "2033-06-07", 0, true},
		{"the texts and the PN's call record", "07e0b42", "2033-07-01", 2, true},
		{"everything with the certificates", "07e0b42", "2036-11-11", 6, false},
		{"no registration in steady time", "d82fe44", "2034-06-02", 4, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r, now := loadRelease(t, tt.release), parseDate(t, tt.date)
			dropped := r.dropExpired(t, now)
			if valid := r.validAt(t, now); len(dropped) != tt.dropped || valid != tt.valid {
				t.Errorf("got %q and valid: %t, want %d and %t", dropped, valid, tt.dropped, tt.valid)
			}
		})
	}
}
