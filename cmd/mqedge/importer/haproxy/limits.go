package haproxy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// parseConnLimit parses a test such as "sc0_conn_cur ge 10", which counts the connections that "track-sc0 src" tracks. raw holds the test's
// whole text, and is returned if the test is not a limit per address. ge and gt give the same limit, so it can be off by one.
func (r *ruleReader) parseConnLimit(l *line, fetch string, words []string, raw aclTest) aclTest {
	op, number := wordAt(words, 0), wordAt(words, 1)
	if len(words) == 1 { // "10", or the open range "10:".
		op, number = "ge", strings.TrimSuffix(words[0], ":")
	}
	n, ok := convert.Count(number)
	if !ok || n == 0 || len(words) > 2 || !slices.Contains([]string{"eq", "ge", "gt", "le", "lt"}, op) {
		return raw
	}
	counter := strings.TrimSuffix(fetch, "_conn_cur")
	if counter == "sc" { // sc_conn_cur(0) means sc0_conn_cur.
		_, argument, _ := strings.Cut(raw.nonAddressExpr, "(")
		counter += argument[:min(1, len(argument))]
	}
	if r.nonAddressCounters[counter] {
		return raw
	}
	tracked, counted := r.tracked[counter]
	if counter == "src" { // src_conn_cur looks the address up, whichever counter tracks it.
		for _, each := range r.tracked {
			tracked, counted = tracked.Or(each), true
		}
	}
	if !counted {
		tracked = convert.Everyone()
		mayNameTable := strings.Contains(raw.nonAddressExpr, "(") // Other sections may fill that stick table.
		if r.secondPass && !mayNameTable {                        // Only the second pass has seen all track-sc rules.
			r.importer.noteStricter(l,
				"without tcp-request connection track-sc0 src, HAProxy counts no connections here and never applies "+
					"this limit, but mqedge does apply it")
		}
	}
	return aclTest{connLimit: n, trueBelowLimit: op == "lt" || op == "le", addresses: tracked}
}

// limitGroup is the clients that share a limit of connections per address.
type limitGroup struct {
	limit   int // 0: none
	clients convert.Addresses
	line    *line
}

// maxLimits is how many different limits are compared. Each limit evaluates all rules again.
const maxLimits = 100

// perIPLimit returns the connection limit that covers the most addresses, because a listener has only one, and the addresses that have no
// limit. If those are the largest group, it returns 0. It adds notes about the other limits.
func (im *importer) perIPLimit(lists ruleLists, assume assumptions) (limit int, unlimited convert.Addresses) {
	var all []limitGroup
	for _, list := range lists {
		for _, r := range list {
			for _, t := range r.condition.tests() {
				if t.connLimit > 0 {
					all = append(all, limitGroup{limit: t.connLimit, line: r.line})
				}
			}
		}
	}
	if all == nil {
		return 0, convert.Addresses{}
	}
	slices.SortStableFunc(all, func(a, b limitGroup) int { return cmp.Compare(a.limit, b.limit) })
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
	// Evaluate the rules at each limit, in ascending order. A limit applies to the addresses that are first refused there.
	assume.connections = 0
	stillServed := lists.served(assume).definitely
	for i := range all {
		if i > 0 && all[i].limit == all[i-1].limit {
			continue // The first group with this limit has all its clients.
		}
		assume.connections = all[i].limit
		servedAtLimit := lists.served(assume).definitely
		all[i].clients, stillServed = stillServed.Without(servedAtLimit), stillServed.And(servedAtLimit)
	}
	all = slices.DeleteFunc(all, func(l limitGroup) bool { return l.clients.Empty() })
	if len(all) == 0 {
		return 0, convert.Addresses{}
	}
	unlimited = stillServed
	mostCommon := limitGroup{limit: 0, clients: unlimited}
	for _, l := range all {
		if l.clients.Size() >= mostCommon.clients.Size() {
			mostCommon = l
		}
	}
	for _, l := range all {
		switch {
		case l.limit == mostCommon.limit:
		case mostCommon.limit == 0:
			im.noteLooser(l.line,
				"HAProxy limits each address in %s to %d connections and does not limit others, but mqedge has one limit "+
					"per listener, so none is imported: set max_connections_per_ip, which applies to all clients except those in unlimited",
				l.clients, l.limit)
		default:
			isLooser := l.limit < mostCommon.limit
			im.noteLooserOrStricter(isLooser, l.line, "HAProxy limits each address in %s to %d connections, but mqedge has one limit per "+
				"listener, so max_connections_per_ip %d applies to them too", l.clients, l.limit, mostCommon.limit)
		}
	}
	if mostCommon.limit == 0 {
		return 0, convert.Addresses{}
	}
	return mostCommon.limit, unlimited
}

func (im *importer) writePerIP(lists ruleLists, assume assumptions, l *configs.Listener) {
	limit, unlimited := im.perIPLimit(lists, assume)
	l.MaxConnectionsPerIP, l.Unlimited = limit, unlimited.Prefixes()
}
