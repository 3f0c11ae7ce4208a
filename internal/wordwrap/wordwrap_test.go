package wordwrap

import (
	"slices"
	"testing"
)

func TestTextIsBrokenBetweenWords(t *testing.T) {
	for _, test := range []struct {
		text  string
		width int
		want  []string
	}{
		{"", 5, []string{""}},
		{" a \n\t b ", 5, []string{"a b"}},
		{"one two three", 7, []string{"one two", "three"}},
		{"one two three", 6, []string{"one", "two", "three"}},
		{"a unbreakable b c", 4, []string{"a", "unbreakable", "b c"}},
		{"äöü äöü", 7, []string{"äöü äöü"}},
	} {
		if got := Lines(test.text, test.width); !slices.Equal(got, test.want) {
			t.Errorf("Lines(%q, %d) = %q, want %q", test.text, test.width, got, test.want)
		}
	}
}

func TestTheCallerMayMeasureTheWords(t *testing.T) {
	double := func(word string) int { return 2 * len(word) }
	if got, want := LinesFunc("ab cd ef", 9, double), []string{"ab cd", "ef"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLinesAfterTheFirstAreIndented(t *testing.T) {
	if got, want := Indented("one two three four", 9, "  "), "one two\n  three\n  four"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
