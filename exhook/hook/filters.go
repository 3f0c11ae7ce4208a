package hook

import (
	"bytes"
	"slices"
	"strings"
)

// Filters match topic names against MQTT topic filters, in the same way as EMQX's emqx_topic:match. They are immutable
// and safe for concurrent use. The zero value matches every name.
//
// "+" matches one level. A final "#" matches any remaining levels, including none. Neither matches a first level that begins with "$".
// In other positions, as in "a+" or "#/a", they are ordinary characters. "$share/" needs no special case, as no topic name begins with it.
type Filters struct {
	levels []level // The nodes of a trie. The first is the root.
}

// level is a node of the trie. It refers to its children by their index in Filters.levels.
type level struct {
	words []word // The children for literal topic levels, sorted by text.
	plus  int32  // The child for "+", or 0.
	hash  bool   // "#" follows, which matches any rest, including none
	end   bool   // a filter ends here
}

type word struct {
	text []byte
	next int32
}

// Compile prepares filters for matching. Invalid ones behave as in EMQX.
func Compile(filters []string) *Filters {
	if len(filters) == 0 {
		return &Filters{}
	}
	f := &Filters{levels: make([]level, 1)}
	for _, filter := range filters {
		f.add([]byte(filter))
	}
	return f
}

// Match reports whether any filter matches a topic name. It visits each level of the filters at most once and does not allocate.
func (f *Filters) Match(name []byte) bool {
	if len(f.levels) == 0 {
		return true
	}
	return f.match(0, name, len(name) > 0 && name[0] == '$')
}

// match matches the rest of a name from the node at. system is set if rest is a whole name that begins with "$".
func (f *Filters) match(at int32, rest []byte, system bool) bool {
	l := &f.levels[at]
	if l.hash && !system {
		return true
	}
	text, rest, more := bytes.Cut(rest, slash)
	if i, ok := l.find(text); ok && f.matchChild(l.words[i].next, rest, more) {
		return true
	}
	return l.plus != 0 && !system && f.matchChild(l.plus, rest, more)
}

func (f *Filters) matchChild(at int32, rest []byte, more bool) bool {
	if more {
		const notSystem = false
		return f.match(at, rest, notSystem)
	}
	return f.levels[at].end || f.levels[at].hash
}

var slash = []byte("/")

func (l *level) find(text []byte) (int, bool) {
	return slices.BinarySearchFunc(l.words, text, func(w word, text []byte) int { return bytes.Compare(w.text, text) })
}

func (f *Filters) add(filter []byte) {
	at := int32(0)
	for more := true; more; {
		var text []byte
		text, filter, more = bytes.Cut(filter, slash)
		if string(text) == "#" && !more {
			f.levels[at].hash = true
			return
		}
		at = f.child(at, text)
	}
	f.levels[at].end = true
}

// child returns the child of a node for one level of a filter, and adds it if necessary.
func (f *Filters) child(at int32, text []byte) int32 {
	l, newIndex := &f.levels[at], int32(len(f.levels))
	if string(text) == "+" {
		if l.plus != 0 {
			return l.plus
		}
		l.plus = newIndex
	} else {
		i, ok := l.find(text)
		if ok {
			return l.words[i].next
		}
		l.words = slices.Insert(l.words, i, word{text, newIndex})
	}
	f.levels = append(f.levels, level{})
	return newIndex
}

// covers reports whether filter a matches every name that filter b matches.
func covers(a, b string) bool {
	if strings.HasPrefix(b, "$") && (strings.HasPrefix(a, "+") || strings.HasPrefix(a, "#")) {
		return false
	}
	restA, restB := []byte(a), []byte(b)
	for moreA, moreB := true, true; ; {
		var textA, textB []byte
		switch {
		case string(restA) == "#" && moreA:
			return true
		case !moreA || !moreB:
			return moreA == moreB
		}
		textA, restA, moreA = bytes.Cut(restA, slash)
		lastB := string(restB) == "#"
		textB, restB, moreB = bytes.Cut(restB, slash)
		if lastB || string(textA) != "+" && !bytes.Equal(textA, textB) {
			return false
		}
	}
}
