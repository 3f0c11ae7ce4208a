package haproxy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// limit parses a test of the number of connections from an address. If that fails, the test stays unknown.
func (r *ruleReader) limit(l *line, name string, words []string, t test) test {
	number, op := at(words, 1), at(words, 0)
	if len(words) == 1 {
		number, op = strings.TrimSuffix(op, ":"), "ge"
	}
	n, ok := convert.Count(number)
	if !ok || n == 0 || len(words) > 2 || !slices.Contains([]string{"eq", "ge", "gt", "le", "lt"}, op) {
		return t
	}
	counter := strings.TrimSuffix(name, "_conn_cur")
	if counter == "sc" {
		_, argument, _ := strings.Cut(t.unknown, "(")
		counter += argument[:min(1, len(argument))]
	}
	if r.other[counter] {
		return t
	}
	from, counted := r.tracked[counter]
	if counter == "src" {
		for _, each := range r.tracked {
			from, counted = from.Or(each), true
		}
	}
	if !counted {
		from = convert.Everyone()
		if r.secondPass && !strings.Contains(t.unknown, "(") { // which can be a table that others fill
			r.importer.noteStricter(l,
				"without tcp-request connection track-sc0 src, HAProxy counts no connections here and never applies "+
					"this limit, but mqedge does apply it")
		}
	}
	return test{limit: n, below: op == "lt" || op == "le", from: from}
}

// limited are clients with a limit of connections from each address.
type limited struct {
	limit int // 0: none
	who   convert.Addresses
	line  *line
}

// maxLimits is how many different limits are compared. Each takes another look at all rules.
const maxLimits = 100

// perIP returns the limit for most clients, since a listener has only one, and those who have none. It adds notes about other limits.
func (im *importer) perIP(lists ruleLists, s situation) (limit int, unlimited convert.Addresses) {
	var all []limited
	for _, list := range lists {
		for _, r := range list {
			for _, t := range r.condition.tests() {
				if t.limit > 0 {
					all = append(all, limited{limit: t.limit, line: r.line})
				}
			}
		}
	}
	if all == nil {
		return 0, convert.Addresses{}
	}
	slices.SortStableFunc(all, func(a, b limited) int { return cmp.Compare(a.limit, b.limit) })
	different := 1
	for i := range all[1:] {
		if all[i].limit != all[i+1].limit {
			different++
		}
	}
	if different > maxLimits {
		im.noteLooser(all[0].line,
			"HAProxy has %d different connection limits here, but mqedge has one per listener, so none is imported: "+
				"set max_connections_per_ip, which applies to all clients except those in unlimited", different)
		return 0, convert.Addresses{}
	}
	s.connections = 0
	rest := lists.served(s).surely
	for i := range all {
		if i > 0 && all[i].limit == all[i-1].limit {
			continue // the clients are those of the first
		}
		s.connections = all[i].limit
		left := lists.served(s).surely
		all[i].who, rest = rest.Without(left), rest.And(left)
	}
	all = slices.DeleteFunc(all, func(l limited) bool { return l.who.Empty() })
	if len(all) == 0 {
		return 0, convert.Addresses{}
	}
	most := limited{who: rest}
	for _, l := range all {
		if l.who.Size() >= most.who.Size() {
			most = l
		}
	}
	for _, l := range all {
		switch {
		case l.limit == most.limit:
		case most.limit == 0:
			im.noteLooser(l.line,
				"HAProxy limits each address in %s to %d connections and does not limit others, but mqedge has one limit "+
					"per listener, so none is imported: set max_connections_per_ip, which applies to all clients except those in unlimited",
				l.who, l.limit)
		default:
			im.differs(l.limit < most.limit, l.line, "HAProxy limits each address in %s to %d connections, but mqedge has one limit per "+
				"listener, so max_connections_per_ip %d applies to them too", l.who, l.limit, most.limit)
		}
	}
	if most.limit == 0 {
		return 0, convert.Addresses{}
	}
	return most.limit, rest
}

func (im *importer) writePerIP(lists ruleLists, s situation, l *configs.Listener) {
	limit, unlimited := im.perIP(lists, s)
	l.MaxConnectionsPerIP, l.Unlimited = limit, unlimited.Prefixes()
}
