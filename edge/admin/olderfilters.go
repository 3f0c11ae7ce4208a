package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/group"
)

const (
	// filtersHeader lists the parameters that the server has applied. Older servers omit it, and ignore parameters that they do not know.
	filtersHeader = "X-Filters"

	// maxFilteredHere limits how many connections a client requests in order to filter them in place of an older server.
	maxFilteredHere = 100_000
)

// applied returns the value of filtersHeader for the parameters of a filter.
func applied(q url.Values) string { return strings.Join(slices.Sorted(maps.Keys(q)), ", ") }

// filterHere applies a filter that the server has not confirmed. List is the server's response to it.
func (c *Client) filterHere(ctx context.Context, f group.Filter, limit int, list ConnectionList) (_ ConnectionList, err error) {
	here := f
	here.Listener, here.Upstream, here.Endpoint = "", "", "" // All versions compare these themselves.
	mismatch := func(conn proxy.Connection) bool { return !here.Matches(conn.Traits()) }
	mayBeKnown := f.Username == "" && !f.Network.IsValid() && f.Identity == "" && f.TLSVersion != group.NoTLS
	if mayBeKnown && !slices.ContainsFunc(list.Connections, mismatch) {
		return list, nil
	}
	if len(list.Connections) < list.Total && list.Total <= maxFilteredHere {
		if list, _, err = c.connections(ctx, f.Query(), maxFilteredHere); err != nil {
			return ConnectionList{}, err
		}
	}
	if len(list.Connections) < list.Total {
		return ConnectionList{}, fmt.Errorf("the mqedge at %s is too old for this filter, and has too many connections to filter them here: "+
			"upgrade it, or select fewer with --listener or --endpoint", c.addr)
	}
	if !canJudge(f, list.Connections) {
		return ConnectionList{}, c.tooOldForFilter()
	}
	found := slices.DeleteFunc(list.Connections, mismatch)
	return ConnectionList{Total: len(found), Connections: found[:min(len(found), cmp.Or(limit, defaultLimit))]}, nil
}

func (c *Client) tooOldForFilter() error {
	return fmt.Errorf("the mqedge at %s is too old for this filter: upgrade it", c.addr)
}

// canJudge reports whether listed connections have the fields that a filter compares. The oldest servers list neither the protocol nor TLS.
func canJudge(f group.Filter, list []proxy.Connection) bool {
	return len(list) == 0 || f.Identity+f.Protocol+f.TLSVersion+f.TLSCipher == "" ||
		slices.ContainsFunc(list, func(c proxy.Connection) bool { return c.Protocol != "" })
}
