package main

import (
	"errors"
	"strconv"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/numtext"
)

// seconds is a flag for a time. A number without a unit is seconds, as for the commands sleep and timeout.
type seconds struct{ *time.Duration }

// Set implements pflag.Value.
func (d seconds) Set(text string) error {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	value, err := configs.ParseDuration(text)
	switch {
	case err != nil:
		return err
	case value < 0:
		return errors.New("a time cannot be negative")
	}
	*d.Duration = value
	return nil
}

// String implements pflag.Value.
func (d seconds) String() string {
	if d.Duration == nil || *d.Duration == 0 {
		return ""
	}
	return numtext.Duration(*d.Duration)
}

// Type implements pflag.Value.
func (d seconds) Type() string { return "duration" }
