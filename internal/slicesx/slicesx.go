// Package slicesx has a few functions on slices that the standard library lacks, such as [Filter] and [Count].
package slicesx

// Count returns the number of elements that match.
func Count[T any](all []T, matches func(T) bool) (n int) {
	for _, element := range all {
		if matches(element) {
			n++
		}
	}
	return n
}

// Filter returns the elements that match, in a new slice. It returns nil if there are none.
func Filter[T any](all []T, matches func(T) bool) (kept []T) {
	for _, element := range all {
		if matches(element) {
			kept = append(kept, element)
		}
	}
	return kept
}

// OrEmpty replaces nil with an empty slice, so that JSON has [] instead of null.
func OrEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}
