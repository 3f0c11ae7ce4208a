package numtext

import (
	"cmp"
	"strings"
)

// Compare orders names by the values of the numbers in them, so that node9 comes before node10.
func Compare(a, b string) int {
	return cmp.Or(strings.Compare(padded(a), padded(b)), strings.Compare(a, b))
}

// padded pads each number in a name to ten digits with leading zeros.
func padded(name string) string {
	const zeros = "0000000000"
	var out strings.Builder
	for name != "" {
		digits := len(name) - len(strings.TrimLeft(name, "0123456789"))
		if digits > 0 {
			out.WriteString(zeros[min(digits, len(zeros)):])
		}
		end := max(digits, 1)
		out.WriteString(name[:end])
		name = name[end:]
	}
	return out.String()
}
