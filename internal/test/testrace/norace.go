//go:build !race

// Package testrace tells tests whether the race detector is enabled.
package testrace

// Enabled reports whether the test was built with the race detector.
const Enabled = false
