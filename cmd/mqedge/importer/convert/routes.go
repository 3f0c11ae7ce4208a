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

// AllClients is a route's share of 100%, in thousandths of a percent.
const AllClients configs.Percent = 100_000

// defaultRoute is computed once, because a file may have thousands of rules.
var defaultRoute = sync.OnceValue(configs.DefaultRoute)

// AnyClient returns a route that all clients take.
func AnyClient() configs.Route { return defaultRoute() }

// TextRoute returns a route with one condition: the client's value for key, such as "sni" or "client_id", must match one of the patterns.
func TextRoute(key string, patterns []string) configs.Route {
	r := AnyClient()
	*textConditions(&r)[key].patterns = patterns
	return r
}

// FileRoute is like TextRoute, with the patterns in a file.
func FileRoute(key, file string) configs.Route {
	r := AnyClient()
	*textConditions(&r)[key].file = file
	return r
}

// textCondition points to the two fields of a route that match one string, such as SNI and SNIFile.
type textCondition struct {
	patterns *[]string
	file     *string
}

func (t textCondition) empty() bool { return *t.patterns == nil && *t.file == "" }

// textConditions returns the string conditions of a route, by their configuration keys.
func textConditions(r *configs.Route) map[string]textCondition {
	return map[string]textCondition{
		"sni": {&r.SNI, &r.SNIFile}, "client_id": {&r.ClientID, &r.ClientIDFile}, "username": {&r.Username, &r.UsernameFile},
		"client_cn": {&r.ClientCN, &r.ClientCNFile}, "host": {&r.Host, &r.HostFile}, "path": {&r.Path, new(string)},
		"source": {new([]string), &r.SourceFile}, // r.Source has prefixes, not patterns.
	}
}

// Both returns a route for the clients that match both a and b. ok is false if it finds no overlap in their sources or in their patterns
// for a key, or if their conditions for a key differ and involve a file.
//
// At most one of the routes may have a share below [AllClients]. Their paths must be in Path, because ExactPath is not intersected.
func Both(a, b configs.Route) (both configs.Route, ok bool) {
	both = a
	theirs := textConditions(&b)
	for key, mine := range textConditions(&both) {
		switch other := theirs[key]; {
		case mine.empty():
			*mine.patterns, *mine.file = *other.patterns, *other.file
		case !other.empty():
			if *mine.patterns, ok = intersect(mine, other); !ok {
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
	both.Share = min(a.Share, b.Share)
	return both, true
}

// intersect returns patterns for the strings that meet both conditions. It finds only the two kinds of overlap below.
func intersect(a, b textCondition) (patterns []string, ok bool) {
	if *a.file != "" || *b.file != "" {
		return *a.patterns, *a.file == *b.file && slices.Equal(*a.patterns, *b.patterns)
	}
	for _, pair := range [][2][]string{{*a.patterns, *b.patterns}, {*b.patterns, *a.patterns}} {
		others := route.NewPatterns(pair[1])
		for _, p := range pair[0] {
			beginning, begins := strings.CutSuffix(p, "*")
			switch {
			case others.Match(p): // Matching p as a text tests for a subset: a* includes ab*.
				patterns = append(patterns, p)
			case begins && !strings.Contains(beginning, "*"):
				for _, other := range pair[1] {
					if strings.HasPrefix(other, "*") {
						patterns = append(patterns, beginning+other) // a* and *b give a*b.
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

// Unconditional reports whether a route has no conditions. The caller must check ExactPath, if it uses that field.
func Unconditional(r configs.Route) bool {
	for _, t := range textConditions(&r) {
		if !t.empty() {
			return false
		}
	}
	return r.Source == nil && r.Share == AllClients && r.Protocol == ""
}

// Lacking returns the key of a condition in r that l cannot evaluate, such as client_id on a tcp listener, or "" if there is none.
func Lacking(r configs.Route, l *configs.Listener) string {
	readsCONNECT := l.Protocol == "mqtt" || l.Protocol == "mqtt_ws" || l.Protocol == "auto"
	readsHTTP := l.Protocol == "mqtt_ws" || l.Protocol == "http" || l.Protocol == "auto" || l.Protocol == "grpc"
	knowsSNI := l.TLS != nil || l.ProxyProtocol != nil || l.Protocol == "tcp"
	knowsClientCert := l.TLS != nil && l.TLS.ClientAuth != "none" || l.ProxyProtocol != nil
	has := map[string]bool{
		"sni": knowsSNI, "client_id": readsCONNECT, "username": readsCONNECT, "client_cn": knowsClientCert,
		"host": readsHTTP, "path": readsHTTP, "source": true,
	}
	all := textConditions(&r)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if !all[key].empty() && !has[key] {
			return key
		}
	}
	return ""
}

// Entry is a line of a lookup table, such as an nginx map, in which the most specific matching key wins. To is the line's target.
type Entry[K comparable] struct {
	Key K
	To  string
}

// Groups reorders such a table for routes, where the first match wins: a.example.com must precede *.example.com if their targets differ.
// Each group has entries with the same target, and can become one route.
//
// wider yields the keys that include a given key. narrowness is greater for more specific keys.
func Groups[K comparable](entries []Entry[K], wider func(K) iter.Seq[K], narrowness func(K) int) [][]Entry[K] {
	targets := map[K]string{}
	var kept []Entry[K]
	for _, e := range entries {
		if _, duplicate := targets[e.Key]; !duplicate {
			targets[e.Key] = e.To
			kept = append(kept, e)
		}
	}
	// The entries are sorted by rank, highest first. The rank of a key that overrides a wider key's target is its narrowness. All other keys
	// share the lowest rank, so most tables keep their order.
	const anywhere = -1
	ranks := map[K]int{}
	for _, e := range kept {
		ranks[e.Key] = anywhere
		for w := range wider(e.Key) {
			if other, exists := targets[w]; exists && other != e.To {
				ranks[e.Key] = narrowness(e.Key)
				break
			}
		}
	}
	slices.SortStableFunc(kept, func(a, b Entry[K]) int { return ranks[b.Key] - ranks[a.Key] })
	var groups [][]Entry[K]
	// Joining an early group could put an entry ahead of a narrower one that overrides it. So a new rank closes all groups but the last.
	// For example, after a.x.com to A and b.y.com to B, *.y.com to A must not join the first group, where it would hide b.y.com.
	const noRankYet = anywhere - 1
	openGroupByTarget, rank := map[string]int{}, noRankYet
	for _, e := range kept {
		if ranks[e.Key] != rank {
			rank = ranks[e.Key]
			clear(openGroupByTarget)
			if last := len(groups) - 1; last >= 0 {
				openGroupByTarget[groups[last][0].To] = last
			}
		}
		i, exists := openGroupByTarget[e.To]
		if !exists {
			i = len(groups)
			openGroupByTarget[e.To], groups = i, append(groups, nil)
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
			const narrowerThanAnyWildcard = 1 << 20
			return narrowerThanAnyWildcard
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
