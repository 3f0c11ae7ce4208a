package route

import (
	"net/netip"
	"slices"
	"strings"
)

// Client is what is known of a client. Fields that its protocol does not have are empty.
type Client struct {
	Protocol   string
	Source     netip.Addr
	ServerName string // from the TLS handshake (SNI)
	CommonName string // from the verified client certificate
	ClientID   string // MQTT
	Username   string // MQTT
	Host, Path string // HTTP, without port and query
}

// Condition is a set of values. It may change while it is in use.
type Condition[T any] interface {
	Match(value T) bool
}

// Rule holds the conditions of one route. A client matches if it meets all of them. A nil condition matches every client, and so
// does an empty Protocols.
type Rule struct {
	Protocols  []string // the client must use one of them
	Source     Condition[netip.Addr]
	ServerName Condition[string] // normalised by HostName
	CommonName Condition[string]
	ClientID   Condition[string]
	Username   Condition[string]
	Host       Condition[string] // normalised by HostName
	Path       Condition[string]
	Share      Share  // the percentage of the matching clients that the rule applies to; 0 means not set
	Group      string // rules with the same Group get consecutive, disjoint shares; see NewTable
}

// Table holds the rules of a listener, in the order in which they are tried.
type Table struct {
	rules        []Rule
	shares       []span // for each rule, the positions that its share covers; zero if it has no share
	hasShares    bool   // some rule has a share
	hosts, paths bool   // some rule has a condition on the host, or on the path
}

// NewTable returns a table of these rules, which must not change any more.
//
// Each client is hashed to a [position] between 0 and 100 %, and each share covers a range of positions. For example, the shares 10 % and
// 20 % in one group cover 0 to 10 % and 10 to 30 %. So raising a group's last share takes no clients from its other shares.
func NewTable(rules []Rule) *Table {
	t := &Table{rules: rules, shares: make([]span, len(rules))}
	ends := make(map[string]Share) // where the next share of each group begins
	for i, r := range rules {
		t.hosts, t.paths = t.hosts || r.Host != nil, t.paths || r.Path != nil
		switch r.Share {
		case 0: // Without a share, the rule applies to all matching clients.
		case All:
			t.shares[i], t.hasShares = span{0, All}, true
		case None:
			t.shares[i], t.hasShares = span{All, All}, true // An empty range that differs from the zero span.
		default:
			end := ends[r.Group]
			t.shares[i], t.hasShares = span{end, end + r.Share}, true
			ends[r.Group] = end + r.Share
		}
	}
	return t
}

// WithShares returns a table of the same rules with other shares, one for each.
func (t *Table) WithShares(shares []Share) *Table {
	rules := slices.Clone(t.rules)
	for i, s := range shares {
		rules[i].Share = s
	}
	return NewTable(rules)
}

// Splits reports whether the first rule whose conditions the client meets has a Share, even one of 0 % or 100 %. Changing that share could
// then reroute the client.
func (t *Table) Splits(c *Client) bool {
	if !t.hasShares {
		return false
	}
	client := c.normalised()
	for i := range t.rules {
		if t.rules[i].meets(&client) {
			return t.shares[i].isSet()
		}
	}
	return false
}

// ReadsHosts reports whether some rule has a condition on the host of a request.
func (t *Table) ReadsHosts() bool { return t.hosts }

// ReadsPaths reports whether some rule has a condition on the path of a request.
func (t *Table) ReadsPaths() bool { return t.paths }

// ReadsRequests reports whether some rule has a condition on the host or the path.
func (t *Table) ReadsRequests() bool { return t.hosts || t.paths }

// Candidates returns every index that Find could return for the future HTTP requests of a connection, whatever their hosts and paths. The
// list may include -1. With anySource, the requests may also have any source address, as behind a load balancer.
func (t *Table) Candidates(c *Client, anySource bool) []int {
	var found []int
	client := c.normalised()
	for i, r := range t.rules {
		dependsOnSource := r.Source != nil || t.shares[i].isSet() // Without a client id, a share depends on the address.
		matchesEveryRequest := r.Host == nil && r.Path == nil && (!anySource || !dependsOnSource)
		r.Host, r.Path = nil, nil
		if anySource {
			r.Source = nil
		}
		if !r.meets(&client) || !anySource && !t.shares[i].has(&client) {
			continue
		}
		if found = append(found, i); matchesEveryRequest {
			return found
		}
	}
	return append(found, -1)
}

// Find returns the index of the first rule whose conditions the client meets and whose share includes it, or -1.
func (t *Table) Find(c *Client) int {
	client := c.normalised()
	for i := range t.rules {
		if t.rules[i].meets(&client) && t.shares[i].has(&client) {
			return i
		}
	}
	return -1
}

// FindAnyName is Find for a client whose ClientID and Username are not known yet. If a rule depends on them, by a condition or by its
// share, assumeMatch decides whether the client counts as meeting that part of the rule.
func (t *Table) FindAnyName(c *Client, assumeMatch func(rule int) bool) int {
	client := c.normalised()
	for i, r := range t.rules {
		share := t.shares[i]
		independentOfLogin := r.ClientID == nil && r.Username == nil && (!share.isSet() || share == span{0, All})
		r.ClientID, r.Username = nil, nil
		if r.meets(&client) && (independentOfLogin || r.Share != None && assumeMatch(i)) {
			return i
		}
	}
	return -1
}

// MeetsByPath reports whether a rule selects the client by its path: it has a path condition, and all its conditions match. It ignores
// the share.
func (t *Table) MeetsByPath(rule int, c *Client) bool {
	r := &t.rules[rule]
	return r.Path != nil && r.meets(new(c.normalised()))
}

// MeetsAllButServerName reports whether a rule has a condition on the server name, and the client meets its other conditions and its share.
func (t *Table) MeetsAllButServerName(rule int, c *Client) bool {
	others, client := t.rules[rule], c.normalised()
	others.ServerName = nil
	return t.rules[rule].ServerName != nil && others.meets(&client) && t.shares[rule].has(&client)
}

func (c *Client) normalised() Client {
	client := *c
	client.ServerName, client.Host = HostName(c.ServerName), HostName(c.Host)
	return client
}

func (r *Rule) meets(c *Client) bool {
	return (len(r.Protocols) == 0 || slices.Contains(r.Protocols, c.Protocol)) &&
		(r.Source == nil || r.Source.Match(c.Source)) &&
		meets(r.ServerName, c.ServerName) &&
		meets(r.CommonName, c.CommonName) &&
		meets(r.ClientID, c.ClientID) &&
		meets(r.Username, c.Username) &&
		meets(r.Host, c.Host) &&
		meets(r.Path, c.Path)
}

// meets reports whether a text meets a condition. An empty text meets only a nil condition.
func meets(set Condition[string], text string) bool {
	return set == nil || text != "" && set.Match(text)
}

// HostName normalises a host name or a pattern for comparison: lower case, no trailing dot, and IPv6 addresses as in RFC 5952.
func HostName(name string) string {
	if strings.Contains(name, ":") {
		if a, err := netip.ParseAddr(name); err == nil {
			return a.Unmap().String()
		}
	}
	return strings.ToLower(strings.TrimRight(name, "."))
}

// HostNames returns a new list with the [HostName] of each name.
func HostNames(names []string) []string {
	out := make([]string, len(names))
	for i, name := range names {
		out[i] = HostName(name)
	}
	return out
}
