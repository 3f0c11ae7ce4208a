package editdistance

import "testing"

func TestEachInsertionRemovalAndReplacementCountsOnce(t *testing.T) {
	for _, test := range []struct {
		a, b string
		want int
	}{
		{"", "", 0}, {"listen", "listen", 0}, {"", "tls", 3}, {"listen", "listens", 1}, {"drain", "train", 1},
		{"timeout", "timeuot", 2}, {"kitten", "sitting", 3},
	} {
		if got, back := Between(test.a, test.b), Between(test.b, test.a); got != test.want || back != test.want {
			t.Errorf("%q and %q: %d, and %d in reverse, want %d", test.a, test.b, got, back, test.want)
		}
	}
}
