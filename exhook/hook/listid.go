package hook

import "github.com/cespare/xxhash/v2"

// ListID is a hash of a list of hooks with their topic filters. Different versions of mqedge compare ListIDs, so the algorithm must not
// change.
type ListID uint32

// IDOf returns the ID of a result of [Merge].
func IDOf(specs []Spec) ListID {
	digest := xxhash.New()
	for _, s := range specs {
		digest.WriteString(s.Name)
		for _, topic := range s.Topics {
			digest.WriteString("\x00") // No topic filter contains this character.
			digest.WriteString(topic)
		}
		digest.WriteString("\x00\x00")
	}
	return ListID(digest.Sum64())
}
