package group

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/mqedge/mqedge/proxy/admit"
)

// maxGroups bounds the memory of a count, because clients choose their user names.
const maxGroups = 1 << 15

// By is the property by which [Count] groups clients, as in "mqedge connections --by username".
type By string

// The values of [By]. They are part of the API.
const (
	ByUsername    By = "username"
	ByNetwork     By = "network"
	ByEndpoint    By = "endpoint"
	ByMQTTVersion By = "mqtt_version"
	ByTLSVersion  By = "tls_version"
	ByReason      By = "reason"
)

// Counts is the result of [Count]: the largest groups, with their exact sizes.
type Counts struct {
	By     By      `json:"by"`
	Total  int     `json:"total"`  // All clients, including those of groups that are not listed.
	Groups []Group `json:"groups"` // The largest first.
	// MaxUnlisted is an upper bound on the size of any group that is not listed. It is 0 if all groups are listed.
	MaxUnlisted int `json:"max_unlisted"`
}

// Group counts the clients that have the same value of the property.
type Group struct {
	Value    string `json:"value"`                  // It is empty for the clients that have none.
	Bytes    []byte `json:"value_base64,omitempty"` // The raw Value if it is not UTF-8, which JSON cannot represent.
	Count    int    `json:"count"`
	Attempts uint64 `json:"attempts,omitempty"` // How often refused clients have tried to connect.
	// With [ByEndpoint], Nodes has the endpoint's node, if that is known. There are several if upstreams use one endpoint name for different
	// nodes.
	Nodes []string `json:"nodes,omitempty"`
}

type groupSize struct {
	count    int
	attempts uint64
}

// Choices returns the values of [By] for refused or for connected clients. Only refused clients have a reason.
func Choices(refused bool) []string {
	all := []string{string(ByUsername), string(ByNetwork), string(ByEndpoint), string(ByMQTTVersion), string(ByTLSVersion)}
	if refused {
		return append(all, string(ByReason))
	}
	return all
}

// ParseBy reads one of [Choices]. A dash may stand for an underscore, as in the names of flags.
func ParseBy(text string, refused bool) (By, error) {
	name, choices := strings.ReplaceAll(text, "-", "_"), Choices(refused)
	if !slices.Contains(choices, name) {
		return "", fmt.Errorf("cannot count by %.20q: write one of %s", text, strings.Join(choices, ", "))
	}
	return By(name), nil
}

// Count returns up to limit of the largest groups. It may iterate twice, and keeps no pointer that the iterator yields.
func Count(clients iter.Seq[*Client], by By, limit int) Counts {
	var c Counts
	switch by {
	case ByNetwork: // Count by prefix, because a string would cost an allocation for each client.
		c = count(clients, func(c *Client) netip.Prefix { return admit.NetworkOf(c.Address) }, netip.Prefix.String, limit)
	case ByEndpoint:
		c = countEndpoints(clients, limit)
	default:
		c = count(clients, by.valueOf, func(value string) string { return value }, limit)
	}
	c.By = by
	return c
}

// Text returns the value as the clients have sent it.
func (g *Group) Text() string {
	if g.Bytes != nil {
		return string(g.Bytes)
	}
	return g.Value
}

func (by By) valueOf(c *Client) string {
	switch by {
	case ByUsername:
		return c.Username
	case ByMQTTVersion:
		return c.MQTTVersion
	case ByTLSVersion:
		return c.TLSVersion
	}
	return c.Reason
}

// countEndpoints counts by endpoint, and collects the nodes of each group. That map needs no bound, as clients do not choose endpoints.
func countEndpoints(clients iter.Seq[*Client], limit int) Counts {
	nodes := make(map[string][]string)
	endpointOf := func(c *Client) string {
		endpoint := cmp.Or(c.EndpointName, c.Endpoint)
		if c.Node != "" && !slices.Contains(nodes[endpoint], c.Node) {
			nodes[endpoint] = append(nodes[endpoint], c.Node)
		}
		return endpoint
	}
	counts := count(clients, endpointOf, func(value string) string { return value }, limit)
	for i, g := range counts.Groups {
		counts.Groups[i].Nodes = slices.Sorted(slices.Values(nodes[g.Value]))
	}
	return counts
}

// count finds the largest groups in bounded memory, with the algorithm of Misra and Gries. When a new key does not fit into the table,
// every count is decremented, and the groups that reach 0 are deleted. This is called a round. After n rounds, every group with more than n
// clients is still in the table, but its count may be too low. A second pass then counts those groups exactly.
func count[K comparable](clients iter.Seq[*Client], keyOf func(*Client) K, text func(K) string, limit int) Counts {
	table := make(map[K]groupSize)
	total, rounds := 0, 0
	for c := range clients {
		total++
		key := keyOf(c)
		if size, known := table[key]; known || len(table) < maxGroups {
			table[key] = groupSize{size.count + 1, size.attempts + c.Attempts}
			continue
		}
		rounds++
		for key, size := range table {
			if size.count--; size.count == 0 {
				delete(table, key)
			} else {
				table[key] = size
			}
		}
	}
	if rounds > 0 {
		total = recount(clients, keyOf, table)
	}
	groups := make([]Group, 0, len(table))
	for key, size := range table {
		g := Group{Value: text(key), Count: size.count, Attempts: size.attempts}
		if !utf8.ValidString(g.Value) {
			g.Bytes = []byte(g.Value)
		}
		groups = append(groups, g)
	}
	slices.SortFunc(groups, func(a, b Group) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(b.Attempts, a.Attempts), strings.Compare(a.Value, b.Value))
	})
	if len(groups) > limit {
		return Counts{Total: total, Groups: groups[:limit], MaxUnlisted: max(rounds, groups[limit].Count)}
	}
	return Counts{Total: total, Groups: groups, MaxUnlisted: rounds}
}

// recount counts the groups in the table again from zero, and returns the number of all clients.
func recount[K comparable](clients iter.Seq[*Client], keyOf func(*Client) K, table map[K]groupSize) (total int) {
	for key := range table {
		table[key] = groupSize{}
	}
	for c := range clients {
		total++
		key := keyOf(c)
		if size, known := table[key]; known {
			table[key] = groupSize{size.count + 1, size.attempts + c.Attempts}
		}
	}
	maps.DeleteFunc(table, func(_ K, size groupSize) bool { return size.count == 0 }) // Their clients have left since the first pass.
	return total
}
