//go:build race

package testrace

// Enabled reports whether the test was built with the race detector.
const Enabled = true
