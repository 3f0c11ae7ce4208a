package convert

import (
	"cmp"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/proxy/route"
)

// AllClients is the share of all clients.
const AllClients configs.Percent = 100_000

// defaultRoute is computed once, because a file may have thousands of rules.
var defaultRoute = sync.OnceValue(configs.DefaultRoute)

// AnyClient returns a route that all clients take.
func AnyClient() configs.Route { return defaultRoute() }

// TextRoute returns a route for clients with one of the texts, which key names.
func TextRoute(key string, patterns []string) configs.Route {
	r := AnyClient()
	*texts(&r)[key].patterns = patterns
	return r
}

// FileRoute is TextRoute for the texts in a file.
func FileRoute(key, file string) configs.Route {
	r := AnyClient()
	*texts(&r)[key].file = file
	return r
}

// text is a condition of a route on a text.
type text struct {
	patterns *[]string
	file     *string
}

func (t text) empty() bool { return *t.patterns == nil && *t.file == "" }

// texts returns the conditions of a route on texts, by their keys.
func texts(r *configs.Route) map[string]text {
	return map[string]text{
		"sni": {&r.SNI, &r.SNIFile}, "client_id": {&r.ClientID, &r.ClientIDFile}, "username": {&r.Username, &r.UsernameFile},
		"client_cn": {&r.ClientCN, &r.ClientCNFile}, "host": {&r.Host, &r.HostFile}, "path": {&r.Path, new(string)},
		"source": {new([]string), &r.SourceFile}, // Only the file is handled like a text.
	}
}

// Both returns a route for the clients that take a and b. ok is false if there is none, because both have texts of the same kind.
func Both(a, b configs.Route) (both configs.Route, ok bool) {
	both = a
	theirs := texts(&b)
	for key, mine := range texts(&both) {
		switch other := theirs[key]; {
		case mine.empty():
			*mine.patterns, *mine.file = *other.patterns, *other.file
		case !other.empty():
			if *mine.patterns, ok = shared(mine, other); !ok {
				return both, false
			}
		}
	}
	switch {
	case a.Source == nil:
		both.Source = b.Source
	case b.Source != nil:
		if both.Source = From(a.Source...).And(From(b.Source...)).Prefixes(); len(both.Source) == 0 {
			return both, false
		}
	}
	both.Protocol = cmp.Or(a.Protocol, b.Protocol)
	both.Share = min(a.Share, b.Share) // one of them has none
	return both, true
}

// shared returns patterns for the texts that meet both conditions, if there are any.
func shared(a, b text) (patterns []string, ok bool) {
	if *a.file != "" || *b.file != "" {
		return *a.patterns, *a.file == *b.file && slices.Equal(*a.patterns, *b.patterns)
	}
	for _, pair := range [][2][]string{{*a.patterns, *b.patterns}, {*b.patterns, *a.patterns}} {
		others := route.NewPatterns(pair[1])
		for _, p := range pair[0] {
			beginning, begins := strings.CutSuffix(p, "*")
			switch {
			case others.Match(p):
				patterns = append(patterns, p)
			case begins && !strings.Contains(beginning, "*"):
				for _, other := range pair[1] {
					if strings.HasPrefix(other, "*") {
						patterns = append(patterns, beginning+other)
					}
				}
			}
		}
	}
	return distinct(patterns), patterns != nil
}

func distinct(texts []string) []string {
	known := map[string]bool{}
	return slices.DeleteFunc(texts, func(text string) bool {
		again := known[text]
		known[text] = true
		return again
	})
}

// Unconditional reports whether all clients take a route.
func Unconditional(r configs.Route) bool {
	for _, t := range texts(&r) {
		if !t.empty() {
			return false
		}
	}
	return r.Source == nil && r.Share == AllClients && r.Protocol == ""
}

// Lacking returns a key of a route that no client of the listener can meet, or "".
func Lacking(r configs.Route, l *configs.Listener) string {
	connect, requests := l.Protocol == "mqtt" || l.Protocol == "mqtt_ws" || l.Protocol == "auto", l.Protocol == "mqtt_ws" || l.Protocol == "http" || l.Protocol == "auto"
	certificates := l.TLS != nil && l.TLS.ClientAuth != "none" || l.ProxyProtocol != nil
	has := map[string]bool{
		"sni": l.TLS != nil || l.ProxyProtocol != nil || l.Protocol == "tcp", "client_id": connect, "username": connect, "client_cn": certificates,
		"host": requests || l.Protocol == "grpc", "path": requests || l.Protocol == "grpc", "source": true,
	}
	all := texts(&r)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if !all[key].empty() && !has[key] {
			return key
		}
	}
	return ""
}

// Entry is a line of a table, in which the narrowest key for a client decides.
type Entry[K comparable] struct {
	Key K
	To  string
}

// Groups returns the entries in an order in which the first for a client decides, together with those that lead to the same place.
// wider returns the keys that include another one, and narrowness is greater for narrower keys.
func Groups[K comparable](entries []Entry[K], wider func(K) iter.Seq[K], narrowness func(K) int) [][]Entry[K] {
	to := map[K]string{}
	var kept []Entry[K]
	for _, e := range entries {
		if _, again := to[e.Key]; !again {
			to[e.Key] = e.To
			kept = append(kept, e)
		}
	}
	// Only exceptions from wider keys must precede others. So most tables keep their order.
	const anywhere = -1
	ranks := map[K]int{}
	for _, e := range kept {
		ranks[e.Key] = anywhere
		for w := range wider(e.Key) {
			if other, is := to[w]; is && other != e.To {
				ranks[e.Key] = narrowness(e.Key)
				break
			}
		}
	}
	slices.SortStableFunc(kept, func(a, b Entry[K]) int { return ranks[b.Key] - ranks[a.Key] })
	var groups [][]Entry[K]
	of, rank := map[string]int{}, anywhere-1 // the groups of a rank
	for _, e := range kept {
		if ranks[e.Key] != rank {
			rank = ranks[e.Key]
			clear(of)
			if last := len(groups) - 1; last >= 0 {
				of[groups[last][0].To] = last
			}
		}
		i, is := of[e.To]
		if !is {
			i = len(groups)
			of[e.To], groups = i, append(groups, nil)
		}
		groups[i] = append(groups[i], e)
	}
	return groups
}

// NameGroups is Groups for host names, some of which begin with "*.".
func NameGroups(entries []Entry[string]) [][]Entry[string] {
	wider := func(name string) iter.Seq[string] {
		return func(yield func(string) bool) {
			name = strings.TrimPrefix(name, "*.")
			for {
				_, parent, found := strings.Cut(name, ".")
				if !found || !yield("*."+parent) {
					return
				}
				name = parent
			}
		}
	}
	return Groups(entries, wider, func(name string) int {
		if !strings.HasPrefix(name, "*.") {
			return 1 << 20
		}
		return strings.Count(name, ".")
	})
}

// NetworkGroups is Groups for ranges of addresses.
func NetworkGroups(entries []Entry[netip.Prefix]) [][]Entry[netip.Prefix] {
	wider := func(p netip.Prefix) iter.Seq[netip.Prefix] {
		return func(yield func(netip.Prefix) bool) {
			for bits := p.Bits() - 1; bits >= 0; bits-- {
				if w, err := p.Addr().Prefix(bits); err != nil || !yield(w) {
					return
				}
			}
		}
	}
	return Groups(entries, wider, netip.Prefix.Bits)
}
