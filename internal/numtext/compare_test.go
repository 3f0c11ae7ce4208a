package numtext_test

import (
	"slices"
	"testing"

	"github.com/mqedge/mqedge/internal/numtext"
)

func TestNamesAreOrderedByTheirNumbers(t *testing.T) {
	want := []string{"", "10.0.0.9:1883", "10.0.0.10:1883", "node", "node02", "node2", "node10", "nödé123456789012"}
	got := slices.Clone(want)
	slices.Reverse(got)
	if slices.SortFunc(got, numtext.Compare); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
