// Package goversion recognises the versions of Go whose standard library has a bug with which a client can crash mqedge. The proxy and
// `mqedge doctor` warn if the program was built with such a version.
//
// Go's standard library is compiled into the program, so updating Go on a host fixes nothing until mqedge is built again. The toolchain
// line of go.mod recommends a safe version, but GOTOOLCHAIN=local, the default of many distributions, ignores that line.
//
// The script deploy/packages/check-go applies the same rule for `make build` and `make release`.
package goversion

import (
	"go/version"
	"strings"
)

// Advisory identifies the bug: a race in net/http's HTTP/2 server, by which one client can crash the process. The panic happens in a
// goroutine of net/http, where mqedge cannot recover from it, so the connections of all listeners would end.
const Advisory = "GO-2026-6617"

// Rebuild is a command that builds mqedge with go.mod's toolchain, whichever Go is installed.
const Rebuild = "GOTOOLCHAIN=go1.27.3 make build"

// HasHTTP2Crash reports whether a version of Go, written as by [runtime.Version], has the bug of [Advisory]. It returns false for a
// development build that names no version.
func HasHTTP2Crash(goVersion string) bool {
	name, _, _ := strings.Cut(goVersion, " ") // Experiments may follow, as in "go1.26.8 X:boringcrypto".
	if !version.IsValid(name) {
		return false
	}
	if version.Lang(name) == "go1.27" {
		return version.Compare(name, "go1.27.2") < 0
	}
	return version.Compare(name, "go1.26.9") < 0
}
