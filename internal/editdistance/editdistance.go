// Package editdistance measures how much two words differ, so that an error message can suggest the correct name for a misspelled name,
// such as "upstream" for "upstraem".
package editdistance

// Between returns the Levenshtein distance: how many bytes must be inserted, removed or replaced to turn a into b. It takes time
// proportional to len(a)*len(b), so callers limit the length of untrusted input.
func Between(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			above, cost := row[j+1], diagonal
			if a[i] != b[j] {
				cost++
			}
			row[j+1] = min(cost, above+1, row[j]+1)
			diagonal = above
		}
	}
	return row[len(b)]
}
