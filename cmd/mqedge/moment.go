package main

import (
	"errors"
	"time"
)

// moment is a flag for a point in time: a duration before now, or a date. A date without a zone is in local time, as events are shown.
type moment struct{ *time.Time }

// Set implements pflag.Value.
func (m moment) Set(text string) error {
	var ago time.Duration
	if (seconds{&ago}).Set(text) == nil {
		*m.Time = time.Now().Add(-ago)
		return nil
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, time.DateOnly, "2006-01-02 15:04", "2006-01-02T15:04:05", "2006-01-02T15:04"} {
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			*m.Time = t
			return nil
		}
	}
	return errors.New("write a duration such as 10m, or a time such as '2026-05-04 12:00' or 2026-05-04T12:00:00Z")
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
