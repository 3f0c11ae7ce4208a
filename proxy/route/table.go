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
	ServerName string // of the TLS handshake
	CommonName string // of the verified certificate
	ClientID   string // MQTT
	Username   string // MQTT
	Host, Path string // HTTP, without port and query
}

// Condition is a set of values. It may change while it is in use.
type Condition[T any] interface {
	Match(value T) bool
}

// Rule sends the clients that meet all of its conditions to one place. A nil or empty condition is met by all.
type Rule struct {
	Protocols  []string // the client has one of them
	Source     Condition[netip.Addr]
	ServerName Condition[string] // as HostName writes it
	CommonName Condition[string]
	ClientID   Condition[string]
	Username   Condition[string]
	Host       Condition[string] // as HostName writes it
	Path       Condition[string]
	Share      Share  // 0 = all, whatever the other shares are; None = nobody
	Group      string // the shares of rules of one group add up in order
}

// Table has the rules of a listener.
type Table struct {
	rules        []Rule
	shares       []span // of the rules
	splits       bool   // some rule has a share
	hosts, paths bool   // some rule has such a condition
}

// NewTable returns a table of these rules, which must not change any more. In a group, the shares 10 % and 20 % are the positions from 0 to 10 % and from 10 to
// 30 %, so that nobody goes back when the last one is raised.
func NewTable(rules []Rule) *Table {
	t := &Table{rules: rules, shares: make([]span, len(rules))}
	ends := make(map[string]Share) // of the positions that are taken, by group
	for i, r := range rules {
		t.hosts, t.paths = t.hosts || r.Host != nil, t.paths || r.Path != nil
		switch r.Share {
		case 0:
		case All:
			t.shares[i], t.splits = span{0, All}, true
		case None:
			t.shares[i], t.splits = span{All, All}, true
		default:
			end := ends[r.Group]
			t.shares[i], t.splits = span{end, end + r.Share}, true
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

// Splits reports whether a share decides where the client goes. All is a share, too, unlike 0.
func (t *Table) Splits(c *Client) bool {
	if !t.splits {
		return false
	}
	known := c.lower()
	for i := range t.rules {
		if t.rules[i].meets(&known) {
			return t.shares[i].to != 0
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

// Candidates returns the results that Find can have for the requests of a connection, whose hosts and paths are not known yet. With
// anySource their addresses are not known either.
func (t *Table) Candidates(c *Client, anySource bool) []int {
	var found []int
	known := c.lower()
	for i, r := range t.rules {
		certain := r.Host == nil && r.Path == nil && (!anySource || r.Source == nil && t.shares[i].to == 0)
		r.Host, r.Path = nil, nil
		if anySource {
			r.Source = nil
		}
		if !r.meets(&known) || !anySource && !t.shares[i].has(&known) {
			continue
		}
		if found = append(found, i); certain {
			return found
		}
	}
	return append(found, -1)
}

// Find returns the index of the first rule that the client meets, or -1.
func (t *Table) Find(c *Client) int {
	known := c.lower()
	for i := range t.rules {
		if t.rules[i].meets(&known) && t.shares[i].has(&known) {
			return i
		}
	}
	return -1
}

// FindAnyName is Find for a client whose id and user name are not known yet. Of the rules that depend on them, as shares do, it meets those
// that are wanted.
func (t *Table) FindAnyName(c *Client, wanted func(rule int) bool) int {
	known := c.lower()
	for i, r := range t.rules {
		share := t.shares[i]
		certain := r.ClientID == nil && r.Username == nil && (share.to == 0 || share == span{0, All})
		r.ClientID, r.Username = nil, nil
		if r.meets(&known) && (certain || r.Share != None && wanted(i)) {
			return i
		}
	}
	return -1
}

// MeetsByPath reports whether a rule has a condition on the path, and the client meets all its conditions. The rule's share does not matter.
func (t *Table) MeetsByPath(rule int, c *Client) bool {
	r := &t.rules[rule]
	return r.Path != nil && r.meets(new(c.lower()))
}

// MeetsAllButServerName reports whether a rule has a condition on the server name, and the client meets its other conditions and its share.
func (t *Table) MeetsAllButServerName(rule int, c *Client) bool {
	others, known := t.rules[rule], c.lower()
	others.ServerName = nil
	return t.rules[rule].ServerName != nil && others.meets(&known) && t.shares[rule].has(&known)
}

// lower returns the client with the names of hosts as [HostName] writes them.
func (c *Client) lower() Client {
	known := *c
	known.ServerName, known.Host = HostName(c.ServerName), HostName(c.Host)
	return known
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

// meets reports whether a text meets a condition. A client without the text meets none.
func meets(set Condition[string], text string) bool {
	return set == nil || text != "" && set.Match(text)
}

// HostName returns the one spelling in which the names of hosts, and patterns for them, are compared: in lower case, without the
// dot of the DNS root, and IPv6 addresses as in RFC 5952.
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
