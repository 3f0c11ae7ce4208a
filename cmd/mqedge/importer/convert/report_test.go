package convert

import "testing"

func TestOnlyDecisionsArePrintedAndOnlyOnce(t *testing.T) {
	r := Result{Notes: []Note{
		{Line: 1, Text: "a detail", Detail: true},
		{Line: 2, Text: "a decision"},
		{Line: 3, Text: "a decision"},
		{Line: 4, Text: "a risk", Severity: Looser},
		{Line: 5, Text: "a risk", Severity: Looser},
	}}
	for verbose, want := range map[bool]int{false: 3, true: 5} {
		if got := r.Messages(verbose); len(got) != want {
			t.Errorf("with verbose %v: got %q, want %d lines", verbose, got, want)
		}
	}
}
