// Package testneed decides what happens to a test when the host lacks something that the test needs. It is the only place that skips
// tests, so that no test is skipped unnoticed. A test declares its needs before it starts anything; see [Started].
//
// These environment variables control it:
//
//   - CI=true makes a test fail if the host lacks what it needs. Without it the test is skipped.
//   - MQEDGE_TEST_WITHOUT lists, separated by commas, the needs that are switched off, such as "nginx,namespaces". Their tests are skipped
//     whatever the host has, even with CI=true. "all" switches every need off.
//   - MQEDGE_TEST_LONG=1 makes soaks and simulations run at their full size; see [Long].
//   - MQEDGE_TEST_LOOPS imitates a host with that number of cores; see [Loops].
package testneed

import (
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// skipPrefix begins the message of every skipped test. The name of the need follows, and after a colon the details. The script .ci/gotest
// lists these messages at the end of a run.
const skipPrefix = "NOT TESTED: "

// Feature declares a need, and skips or fails the test if check returns why the host lacks it. name stands for the need in
// MQEDGE_TEST_WITHOUT. If the need is switched off there, check is not called.
func Feature(t testing.TB, name string, check func() error) {
	t.Helper()
	if !declareInTime(t, name) {
		t.Fatalf("the test states that it needs %s after it has started a program: state it at the beginning of the test", name)
		return
	}
	if switchedOff(name) {
		Skip(t, name+": switched off by MQEDGE_TEST_WITHOUT")
		return
	}
	err := check()
	switch {
	case err == nil:
	case os.Getenv("CI") == "true":
		t.Fatalf("%s: %v\nWith CI=true this is a failure. To skip the test on this host, add %[1]s to MQEDGE_TEST_WITHOUT.", name, err)
	default:
		Skip(t, name+": "+err.Error())
	}
}

// IPv6 ends a test unless the host has the address ::1, which many containers lack.
func IPv6(t testing.TB) {
	t.Helper()
	Feature(t, "ipv6", func() error {
		l, err := net.Listen("tcp", "[::1]:0")
		if err != nil {
			return err
		}
		return l.Close()
	})
}

// Linux skips a test on other systems. feature names what only Linux has, such as "/proc". Unlike a need, it cannot be switched off.
func Linux(t testing.TB, feature string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		Skip(t, feature+": needs Linux")
	}
}

// LoopbackAddresses ends a test unless all of 127.0.0.0/8 belongs to the host. macOS has only 127.0.0.1.
func LoopbackAddresses(t testing.TB) {
	t.Helper()
	Linux(t, "loopback addresses other than 127.0.0.1")
}

// Skip skips a test even in CI, for example because it cannot work with the race detector.
func Skip(t testing.TB, why string) {
	t.Helper()
	oneLine := strings.Join(strings.Fields(why), " ")
	t.Skip(skipPrefix + oneLine)
}

// Long reports whether soaks and simulations run at their full size. Otherwise they run a sample, so that `make test` stays quick. Such a
// test has "Soak" or "Simulat" in its name, by which `make test-long` selects it.
func Long() bool { return os.Getenv("MQEDGE_TEST_LONG") != "" }

// Loops returns the number of event loops for a test that must pass with any number: MQEDGE_TEST_LOOPS, or else usual.
func Loops(usual int) int {
	if n, err := strconv.Atoi(os.Getenv("MQEDGE_TEST_LOOPS")); err == nil {
		return n
	}
	return usual
}

func switchedOff(name string) bool {
	without := strings.Split(os.Getenv("MQEDGE_TEST_WITHOUT"), ",")
	return slices.Contains(without, name) || slices.Contains(without, "all")
}
