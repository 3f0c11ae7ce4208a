package hook

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// Redact removes the values in a request from a text, because a provider may repeat a password in its error. Values of
// less than three bytes stay, as they would match everywhere.
func Redact(m Method, request []byte, text string) string {
	const minLength = 3
	what := m.Hook.properties()
	var secrets []string
	collect := func(message []byte, node protowire.Number) {
		eachBytes(message, func(f field) bool {
			if f.num != node && len(f.value) >= minLength && len(f.value) <= len(text) {
				secrets = append(secrets, string(f.value))
			}
			return true
		})
	}
	eachBytes(request, func(f field) bool {
		switch f.num {
		case what.meta:
		case what.message:
			collect(f.value, messageNode)
		case 1:
			collect(f.value, clientNode)
		default: // topics and properties
			secrets = append(secrets, string(f.value))
		}
		return true
	})
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // one may contain another
	for _, s := range secrets {
		if len(s) >= minLength {
			text = strings.ReplaceAll(text, s, "…")
		}
	}
	return text
}
