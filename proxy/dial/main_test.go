package dial

import (
	"context"
	"net"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	// Package net creates a global channel in its first lookup. If a test with synctest made that lookup, the next one would crash.
	resolver := net.Resolver{PreferGo: true}
	resolver.LookupHost(context.Background(), "localhost")
	goleak.VerifyTestMain(m)
}
