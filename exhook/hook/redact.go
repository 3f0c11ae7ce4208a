package hook

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// Redact removes possible secrets from text, a hook server's error message, which may repeat a password from the request. It replaces the
// request's values with "…", except those that describe the EMQX node. Values under three bytes stay, as they would match everywhere.
func Redact(m Method, request []byte, text string) string {
	const minLength = 3
	props := m.Hook.properties()
	var secrets []string
	// collect adds the fields of a nested message to secrets, except for the name of the EMQX node.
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
		case props.meta: // It describes only the node.
		case props.message:
			collect(f.value, messageNode)
		case 1: // ClientInfo or ConnInfo
			collect(f.value, clientNode)
		default: // topics and properties
			secrets = append(secrets, string(f.value))
		}
		return true
	})
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // Longest first: one may contain another.
	for _, s := range secrets {
		if len(s) >= minLength {
			text = strings.ReplaceAll(text, s, "…")
		}
	}
	return text
}
