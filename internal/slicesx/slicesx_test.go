package slicesx

import (
	"slices"
	"testing"
)

func TestFilterAndCountSelectWithoutChangingTheSlice(t *testing.T) {
	all, isEven := []int{1, 2, 3, 4}, func(n int) bool { return n%2 == 0 }
	if even, n := Filter(all, isEven), Count(all, isEven); !slices.Equal(even, []int{2, 4}) || n != 2 {
		t.Errorf("Filter = %v and Count = %d, want [2 4] and 2", even, n)
	}
	if !slices.Equal(all, []int{1, 2, 3, 4}) {
		t.Errorf("the slice was changed to %v", all)
	}
	if none := Filter(all[:1], isEven); none != nil || OrEmpty(none) == nil {
		t.Errorf("Filter without a match = %#v, and with OrEmpty %#v; want nil and an empty slice", none, OrEmpty(none))
	}
}
