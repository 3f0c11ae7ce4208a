package main

import (
	"strings"
	"testing"
)

func TestPrintedJSONHasNoCharactersThatTerminalsInterpret(t *testing.T) {
	var out strings.Builder
	if err := printJSON(&out, "ä\x1b\u009b\u202e"); err != nil || out.String() != `"ä\u001b\u009B\u202E"`+"\n" {
		t.Errorf("%q, %v", out.String(), err)
	}
}
