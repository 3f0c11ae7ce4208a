package main

import (
	"errors"
	"time"
)

// moment is a flag for a point in time: a duration before now, a time of day, or a date. A time without a zone is in local time, as events are shown.
type moment struct{ *time.Time }

// Set implements pflag.Value.
func (m moment) Set(text string) error {
	var ago time.Duration
	if (seconds{&ago}).Set(text) == nil {
		*m.Time = time.Now().Add(-ago)
		return nil
	}
	for _, layout := range []string{time.TimeOnly, "15:04"} {
		if clock, err := time.Parse(layout, text); err == nil {
			*m.Time = lastOccurrence(clock, time.Now())
			return nil
		}
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, time.DateOnly, "2006-01-02 15:04", "2006-01-02T15:04:05", "2006-01-02T15:04"} {
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			*m.Time = t
			return nil
		}
	}
	return errors.New("write a duration such as 10m or 24h, or a time such as 12:00, '2026-05-04 12:00' or 2026-05-04T12:00:00Z")
}

// lastOccurrence returns the most recent occurrence of clock's time of day: today, or else yesterday.
func lastOccurrence(clock, now time.Time) time.Time {
	t := time.Date(now.Year(), now.Month(), now.Day(), clock.Hour(), clock.Minute(), clock.Second(), 0, now.Location())
	if t.After(now) {
		return t.AddDate(0, 0, -1)
	}
	return t
}

// String implements pflag.Value.
func (m moment) String() string {
	if m.Time == nil || m.IsZero() {
		return ""
	}
	return m.Format(time.RFC3339)
}

// Type implements pflag.Value.
func (m moment) Type() string { return "time" }

// momentAgo is a [moment] that is stored as the time since then.
type momentAgo struct{ seconds }

// Set implements pflag.Value.
func (m momentAgo) Set(text string) error {
	if m.seconds.Set(text) == nil {
		return nil
	}
	var t time.Time
	if err := (moment{&t}).Set(text); err != nil {
		return err
	}
	*m.Duration = time.Since(t).Round(time.Second)
	return nil
}

// Type implements pflag.Value.
func (momentAgo) Type() string { return "time" }
