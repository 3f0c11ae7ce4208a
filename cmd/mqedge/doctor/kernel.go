package doctor

import (
	"fmt"
	"strconv"
	"strings"
)

// kernel checks the version of the kernel.
func kernel(s subject) []Finding {
	major, minor, ok := parseRelease(s.host.Release)
	if !ok || major > 5 || major == 5 && minor >= 4 {
		return nil
	}
	return []Finding{{
		Severity: Warning, What: fmt.Sprintf("Linux %s is older than 5.4, and mqedge is not tested with it", s.host.Release),
		Why: "Older kernels have smaller default limits, and TCP bugs that were fixed later. Upgrade the kernel.",
	}}
}

// parseRelease parses the first two numbers of "6.1.0-18-amd64".
func parseRelease(text string) (major, minor int, ok bool) {
	first, rest, _ := strings.Cut(text, ".")
	second := rest
	if end := strings.IndexFunc(rest, func(r rune) bool { return r < '0' || r > '9' }); end >= 0 {
		second = rest[:end]
	}
	a, err := strconv.ParseUint(first, 10, 16)
	b, err2 := strconv.ParseUint(second, 10, 16)
	return int(a), int(b), err == nil && err2 == nil
}
