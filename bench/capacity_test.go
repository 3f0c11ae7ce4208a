//go:build linux

package main

import "testing"

func TestTheHighestRateIsFoundDespiteSingleFailures(t *testing.T) {
	for _, limit := range []float64{20_000, 33_000, 250_000} {
		attempts := 0
		got, err := highestRate(func(rate float64) (bool, error) {
			attempts++
			return rate <= limit && attempts%3 != 1, nil
		})
		if err != nil || got > limit || got < limit/1.05 {
			t.Errorf("with a limit of %.0f: %.0f, %v", limit, got, err)
		}
	}
	if got, err := highestRate(func(float64) (bool, error) { return false, nil }); err == nil {
		t.Errorf("no rate has passed, but the result is %.0f", got)
	}
}
