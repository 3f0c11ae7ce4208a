package hook

import "strings"

// suggest returns the hook that a misspelled name probably means, or "". The first version with a similar name counts.
func suggest(name string, versions []Version) string {
	const longest = 64
	if name == "" || len(name) > longest {
		return ""
	}
	word := letters(name)
	best, distance := "", max(1, len(word)/4)+1
	for _, v := range versions {
		for h := ClientConnect; h < hookCount; h++ {
			if !h.existsIn(v) {
				continue
			}
			candidate := h.Name(v)
			method := letters(Method{v, h}.RPC())
			if word == method || "on"+word == method {
				return candidate
			}
			if d := edits(word, letters(candidate)); d < distance {
				best, distance = candidate, d
			}
		}
	}
	return best
}

// letters removes case and separators.
func letters(name string) string {
	return strings.ToLower(strings.NewReplacer(".", "", "-", "", "_", "", " ", "").Replace(name))
}

// edits returns the Levenshtein distance in bytes.
func edits(a, b string) int {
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
