package stats

import (
	"math"
	"slices"
)

// Summary describes a series of values.
type Summary struct {
	Min    float64 `json:"min"`
	Median float64 `json:"median"`
	Max    float64 `json:"max"`
	N      int     `json:"n"`
}

// Summarize returns the summary of the values. It ignores NaN, which is a round without a value.
func Summarize(values []float64) Summary {
	values = numbers(values)
	if len(values) == 0 {
		return Summary{}
	}
	return Summary{Min: slices.Min(values), Median: Median(values), Max: slices.Max(values), N: len(values)}
}

// Median returns the median of the values, or NaN if there are none. It ignores NaN.
func Median(values []float64) float64 {
	values = numbers(values)
	if len(values) == 0 {
		return math.NaN()
	}
	slices.Sort(values)
	middle := len(values) / 2
	if len(values)%2 == 1 {
		return values[middle]
	}
	return (values[middle-1] + values[middle]) / 2
}

// Ratio returns the median of a[i]/b[i]. Each pair was measured in the same round, so a slow host affects both. It ignores rounds in which a
// value is NaN or b is 0.
func Ratio(a, b []float64) float64 {
	var ratios []float64
	for i := range min(len(a), len(b)) {
		if b[i] != 0 {
			ratios = append(ratios, a[i]/b[i])
		}
	}
	return Median(ratios)
}

// Best returns the best value of several series for each round, or NaN if none has a value.
func Best(better func(a, b float64) bool, series ...[]float64) (best []float64) {
	for _, values := range series {
		for i, v := range values {
			if i == len(best) {
				best = append(best, math.NaN())
			}
			if math.IsNaN(best[i]) || better(v, best[i]) {
				best[i] = v
			}
		}
	}
	return best
}

// numbers returns a copy without NaN.
func numbers(values []float64) []float64 {
	return slices.DeleteFunc(slices.Clone(values), math.IsNaN)
}
