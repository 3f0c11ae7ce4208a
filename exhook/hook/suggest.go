package hook

import (
	"strings"

	"github.com/mqedge/mqedge/internal/editdistance"
)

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
			if d := editdistance.Between(word, letters(candidate)); d < distance {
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
