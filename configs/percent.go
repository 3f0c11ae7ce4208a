package configs

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
)

// Percent is a part of a whole, in thousandths of a percent.
type Percent int64

var percentText = regexp.MustCompile(`^(\d+(\.\d{1,3})?) ?%$`)

func parsePercent(text string) (int64, error) {
	m := percentText.FindStringSubmatch(text)
	if m == nil {
		if n, err := strconv.ParseFloat(text, 64); err == nil && n >= 0 {
			return 0, fmt.Errorf("%s has no unit: write %s%%", quote(text), text)
		}
		return 0, fmt.Errorf("%s is not a share: write a percentage such as 5%% or 0.5%%", quote(text))
	}
	n, err := strconv.ParseFloat(m[1], 64)
	if err != nil || n > math.MaxInt32 {
		return 0, fmt.Errorf("%s is out of range", quote(text))
	}
	return int64(math.Round(n * 1000)), nil
}

func formatPercent(n int64) string { return strconv.FormatFloat(float64(n)/1000, 'f', -1, 64) + "%" }
