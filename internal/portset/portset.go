// Package portset parses Linux's range of source ports (net.ipv4.ip_local_port_range) and its list of reserved ports
// (net.ipv4.ip_local_reserved_ports). Package proxy/ports and `mqedge doctor` use it to find out which ports are available for connections
// to endpoints.
package portset

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Range is a range of ports, including both ends.
type Range struct{ Low, High int }

// Has reports whether the port is in the range.
func (r Range) Has(port int) bool { return r.Low <= port && port <= r.High }

// Size returns the number of ports.
func (r Range) Size() int { return r.High - r.Low + 1 }

// Free returns the number of ports that are not reserved.
func (r Range) Free(reserved Set) int { return r.Size() - reserved.Within(r) }

func (r Range) String() string { return fmt.Sprintf("%d to %d", r.Low, r.High) }

// ParseRange parses net.ipv4.ip_local_port_range.
func ParseRange(text string) (Range, bool) {
	words := strings.Fields(text)
	if len(words) != 2 {
		return Range{}, false
	}
	low, err := strconv.ParseUint(words[0], 10, 16)
	high, err2 := strconv.ParseUint(words[1], 10, 16)
	if err != nil || err2 != nil || low > high {
		return Range{}, false
	}
	return Range{int(low), int(high)}, true
}

// Set is a set of ports in the form of net.ipv4.ip_local_reserved_ports: ordered, without overlaps.
type Set []Range

// Parse parses "8080,9100-9110". Invalid parts are ignored.
func Parse(text string) Set {
	var s Set
	for part := range strings.SplitSeq(strings.TrimSpace(text), ",") {
		first, last, isRange := strings.Cut(part, "-")
		if !isRange {
			last = first
		}
		low, err := strconv.ParseUint(first, 10, 16)
		high, err2 := strconv.ParseUint(last, 10, 16)
		if err == nil && err2 == nil && low <= high {
			s = append(s, Range{int(low), int(high)})
		}
	}
	return s.normalised()
}

// normalised sorts the ranges, and merges those that overlap or touch.
func (s Set) normalised() Set {
	slices.SortFunc(s, func(a, b Range) int { return a.Low - b.Low })
	var out Set
	for _, r := range s {
		if n := len(out); n > 0 && r.Low <= out[n-1].High+1 {
			out[n-1].High = max(out[n-1].High, r.High)
			continue
		}
		out = append(out, r)
	}
	return out
}

// Has reports whether the port is in the set.
func (s Set) Has(port int) bool {
	return slices.ContainsFunc(s, func(r Range) bool { return r.Has(port) })
}

// With returns the set with additional ports.
func (s Set) With(ports ...int) Set {
	out := slices.Clone(s)
	for _, p := range ports {
		out = append(out, Range{p, p})
	}
	return out.normalised()
}

// Within returns how many ports of the set are in r.
func (s Set) Within(r Range) int {
	n := 0
	for _, part := range s {
		n += max(min(part.High, r.High)-max(part.Low, r.Low)+1, 0)
	}
	return n
}

func (s Set) String() string {
	words := make([]string, len(s))
	for i, r := range s {
		words[i] = strconv.Itoa(r.Low)
		if r.High > r.Low {
			words[i] += "-" + strconv.Itoa(r.High)
		}
	}
	return strings.Join(words, ",")
}
