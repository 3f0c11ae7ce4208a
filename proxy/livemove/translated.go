package livemove

import (
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/relay"
)

// Translating returns the follower for the pair of a client whose bytes pass through t, which may be nil.
func Translating(packets Packets, t *translate.Translator) relay.Follower {
	if t == nil {
		return packets
	}
	return &relay.Rewriting{Follower: packets, Rewriter: t}
}

// TranslatorOf returns the translator that was given to [Translating], or nil.
func TranslatorOf(f relay.Follower) *translate.Translator {
	if r, ok := f.(*relay.Rewriting); ok {
		return r.Rewriter.(*translate.Translator)
	}
	return nil
}
