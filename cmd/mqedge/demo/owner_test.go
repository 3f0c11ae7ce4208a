package demo

import (
	"net"
	"testing"

	"github.com/mqedge/mqedge/internal/socketuser"
)

func TestAnUnrecognisedVisitorIsTrustedOnlyWhereNobodyCanBeRecognised(t *testing.T) {
	unrecognised, _ := net.Pipe()
	for inContainer, want := range map[bool]bool{true: true, false: !socketuser.Supported()} {
		if got, _ := ownerCheck(Options{InContainer: inContainer})(unrecognised); got != want {
			t.Errorf("in a container = %v: owner = %v, want %v", inContainer, got, want)
		}
	}
}
