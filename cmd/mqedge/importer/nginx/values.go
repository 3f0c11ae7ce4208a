package nginx

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

var timePart = regexp.MustCompile(`^(\d{1,12})(ms|[smhdwMy]?) *`)

// parseTime parses a time of nginx: numbers with units, or seconds without one.
func parseTime(text string) (time.Duration, bool) {
	units := map[string]time.Duration{
		"ms": time.Millisecond, "s": time.Second, "": time.Second, "m": time.Minute, "h": time.Hour, "d": 24 * time.Hour,
		"w": 7 * 24 * time.Hour, "M": 30 * 24 * time.Hour, "y": 365 * 24 * time.Hour,
	}
	const maxTime = 10 * 365 * 24 * time.Hour
	var sum time.Duration
	if text == "" {
		return 0, false
	}
	for text != "" {
		m := timePart.FindStringSubmatch(text)
		if m == nil {
			return 0, false
		}
		n, _ := strconv.ParseInt(m[1], 10, 64)
		unit := units[m[2]]
		if time.Duration(n) > maxTime/unit {
			return 0, false
		}
		if sum += time.Duration(n) * unit; sum > maxTime {
			return 0, false
		}
		text = text[len(m[0]):]
	}
	return sum, true
}

// parseSize parses a size in bytes or kilobytes. It returns 0 for anything else.
func parseSize(text string) int64 {
	number, kilo := strings.CutSuffix(strings.ToLower(text), "k")
	n, ok := convert.Number(number)
	switch {
	case !ok:
		return 0
	case kilo:
		return int64(n) << 10
	}
	return int64(n)
}

// duration returns the time that the directive name sets for a block, and that directive. If none is usable, it returns fallback and nil.
func (im *importer) duration(block *directive, name string, fallback time.Duration) (time.Duration, *directive) {
	text, found := im.literalValue(block, name)
	if found == nil || text == "" {
		return fallback, nil
	}
	value, ok := parseTime(text)
	if !ok || value <= 0 {
		im.note(found, "%s is not a duration that mqedge accepts, so the default of %s is used instead", convert.Quote(text), fallback)
		return fallback, nil
	}
	return value, found
}
