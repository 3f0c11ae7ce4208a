package demo

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestAnEvenDrainIsGradualAndOverdueDeparturesCountInItsLastQuarter(t *testing.T) {
	var times []time.Duration
	for i := range 48 {
		times = append(times, time.Second+time.Duration(i)*time.Second/48)
	}
	p := newPace(append(times, 3*time.Second), time.Second)
	if want := "12, 12, 12 and 13 in each quarter of 1s"; !p.isGradual() || p.String() != want {
		t.Errorf("%q: gradual is %t, want %q and true", p, p.isGradual(), want)
	}
}

func TestAnEarlyBurstIsNotGradual(t *testing.T) {
	burst := slices.Repeat([]time.Duration{time.Millisecond}, 47)
	for _, last := range []time.Duration{time.Millisecond, 400 * time.Millisecond, time.Second} {
		if p := newPace(append(burst, last), time.Second); p.isGradual() {
			t.Errorf("%v counts as gradual", p)
		}
	}
}

func TestALateBurstBreaksNoPromiseButIsReported(t *testing.T) {
	p := newPace(slices.Repeat([]time.Duration{1400 * time.Millisecond}, 12), time.Second)
	if !p.isGradual() || !strings.Contains(p.String(), "late and together") {
		t.Errorf("%q: gradual is %t, want true and a mention of the delay", p, p.isGradual())
	}
}
