package configs

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
)

// Factor is a number such as 1.5, in thousandths.
type Factor int64

// Float returns the number.
func (f Factor) Float() float64 { return float64(f) / 1000 }

var factorText = regexp.MustCompile(`^-?\d+(\.\d+)?$`)

func parseFactor(text string) (int64, error) {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !factorText.MatchString(text) || math.Abs(n) > math.MaxInt32 {
		return 0, fmt.Errorf("expected a number such as 1.5, found %s", quote(text))
	}
	return int64(math.Round(n * 1000)), nil
}

func formatFactor(n int64) string { return strconv.FormatFloat(Factor(n).Float(), 'f', -1, 64) }
