package reconnect

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// Report lists the client ids that have reconnected unusually often within the [Retention].
type Report struct {
	Total      int      `json:"total"`      // the number of client ids that were found
	Incomplete bool     `json:"incomplete"` // Ids may be missing, because the tracker ran out of records within the [Window].
	Clients    []Client `json:"clients"`    // active ones first, then by pattern and by count; never nil

	// Addresses lists the IP addresses that have made many short connections with changing client ids, the highest count first. It is empty
	// in a report for one client id.
	Addresses      []Address `json:"addresses,omitempty"`
	TotalAddresses int       `json:"total_addresses,omitempty"`
}

// Client is a client id that has reconnected unusually often in one upstream.
type Client struct {
	ClientID    string    `json:"client_id"`                  // any bytes; the first 256 of a longer id
	IDBytes     []byte    `json:"client_id_base64,omitempty"` // set if ClientID is not UTF-8, which a JSON string cannot carry
	Upstream    string    `json:"upstream"`
	Active      bool      `json:"active"`     // It has reconnected unusually often within the latest [Window].
	Count       uint64    `json:"count"`      // connections that have ended since First
	First       time.Time `json:"first_time"` // when the first of them ended
	Time        time.Time `json:"time"`       // when the latest one ended
	Pattern     Pattern   `json:"pattern"`
	Explanation string    `json:"explanation"` // the pattern and its remedy in plain words
	Sources     []Source  `json:"sources"`     // The origins of the latest connections, the most frequent first.

	Nodes       []string `json:"nodes,omitempty"`                // The nodes on which the latest connections ended, sorted.
	SameSilence float64  `json:"same_silence_seconds,omitempty"` // Set if the latest connections were all lost after this many idle seconds.
}

// Source is an origin of the latest connections of a client id.
type Source struct {
	Origin
	Connections int `json:"connections"` // how many of the latest 16 had this origin
}

// ID returns the client id as the client sent it.
func (c *Client) ID() string {
	if c.IDBytes != nil {
		return string(c.IDBytes)
	}
	return c.ClientID
}

// Report lists the frequently reconnecting clients with this id, or all of them if clientID is empty.
func (t *Tracker) Report(clientID string, now time.Time) Report {
	var found []Record
	lastOverflow := t.each(func(r *Record) {
		if r.isListed(now) && (clientID == "" || truncateID(clientID) == string(r.ID)) {
			found = append(found, r.clone()) // Analyse a copy later, because this callback runs under a lock that the event loops need.
		}
	})
	report := Report{Total: len(found), Incomplete: now.Sub(lastOverflow) < Window, Clients: make([]Client, len(found))}
	upstreams := make(map[string][]string) // by client id
	for _, r := range found {
		upstreams[string(r.ID)] = append(upstreams[string(r.ID)], r.Upstream)
	}
	for i, r := range found {
		others := slices.DeleteFunc(slices.Sorted(slices.Values(upstreams[string(r.ID)])), func(name string) bool { return name == r.Upstream })
		report.Clients[i] = r.describe(now, others)
	}
	slices.SortFunc(report.Clients, compareClients)
	if clientID == "" {
		report.Addresses = t.addresses.list(now)
		report.TotalAddresses = len(report.Addresses)
	}
	return report
}

// describe analyses a record. It reorders r.Recent, so r must be a copy. otherUpstreams are those in which the same id is also reported.
func (r *Record) describe(now time.Time, otherUpstreams []string) Client {
	c := Client{ClientID: string(r.ID), Upstream: r.Upstream, Active: r.isActive(now), Count: r.Count, First: r.First, Time: r.lastEnd()}
	if !utf8.Valid(r.ID) {
		c.IDBytes = r.ID
	}
	slices.SortStableFunc(r.Recent, func(a, b Connection) int { return a.Start.Compare(b.Start) })
	c.Pattern = patternOf(r.Recent)
	c.Explanation, c.Sources = c.Pattern.explain(otherUpstreams), sourcesOf(r.Recent)
	c.Nodes = nodesOf(r.Recent)
	c.explainCause(r.Recent)
	return c
}

func sourcesOf(connections []Connection) []Source {
	var all []Source
	for _, c := range connections {
		at := slices.IndexFunc(all, func(s Source) bool { return s.Origin == c.Origin })
		if at < 0 {
			at, all = len(all), append(all, Source{Origin: c.Origin})
		}
		all[at].Connections++
	}
	slices.SortStableFunc(all, func(a, b Source) int { return cmp.Or(b.Connections-a.Connections, a.Address.Compare(b.Address)) })
	return all
}

func nodesOf(connections []Connection) []string {
	var nodes []string
	for _, c := range connections {
		nodes = append(nodes, c.Node)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

func compareClients(a, b Client) int {
	if a.Active != b.Active {
		if a.Active {
			return -1
		}
		return 1
	}
	return cmp.Or(a.Pattern.rank()-b.Pattern.rank(), cmp.Compare(b.Count, a.Count), strings.Compare(a.ClientID, b.ClientID), strings.Compare(a.Upstream, b.Upstream))
}
