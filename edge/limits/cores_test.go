package limits

import "testing"

func TestOnlyASmallMemoryLimitLeavesCoresUnused(t *testing.T) {
	for _, c := range []struct {
		available int
		limits    []memory
		want      int
	}{
		{96, nil, 96},
		{96, []memory{{limit: 1 << 30}}, 96},
		{32, []memory{{limit: 256 << 20}}, 32},
		{96, []memory{{limit: 1 << 30}, {limit: 64 << 20}}, 8},
		{4, []memory{{limit: 1 << 20}}, 2},
		{1, []memory{{limit: 1 << 20}}, 1},
	} {
		if got := affordableCores(c.available, c.limits); got != c.want {
			t.Errorf("with the limits %v, %d of %d cores are used, want %d", c.limits, got, c.available, c.want)
		}
	}
}
