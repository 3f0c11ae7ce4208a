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

	// maxClientSideFiltered limits how many connections a [Client] downloads in order to filter them itself.
	maxClientSideFiltered = 100_000
)

// filterNames returns the value of filtersHeader for the parameters of a filter.
func filterNames(q url.Values) string { return strings.Join(slices.Sorted(maps.Keys(q)), ", ") }

// filterClientSide is the fallback for an older server, which may have ignored parts of f: its response, list, came without the expected
// filtersHeader. Unless that list looks filtered already, it downloads all connections and applies f itself.
func (c *Client) filterClientSide(ctx context.Context, f group.Filter, limit int, list ConnectionList) (_ ConnectionList, err error) {
	clientSide := f
	clientSide.Listener, clientSide.Upstream, clientSide.Endpoint = "", "", "" // All versions compare these themselves.
	mismatch := func(conn proxy.Connection) bool { return !clientSide.Matches(conn.Traits()) }
	// Some older servers apply filters without sending the header, and a fully matching list counts as a sign of that. But none of them
	// knows the following filters.
	serverMayKnowFilter := f.Username == "" && !f.Network.IsValid() && f.Identity == "" && f.TLSVersion != group.NoTLS
	if serverMayKnowFilter && !slices.ContainsFunc(list.Connections, mismatch) {
		return list, nil
	}
	if len(list.Connections) < list.Total && list.Total <= maxClientSideFiltered {
		if list, _, err = c.requestConnections(ctx, f.Query(), maxClientSideFiltered); err != nil {
			return ConnectionList{}, err
		}
	}
	if len(list.Connections) < list.Total {
		return ConnectionList{}, fmt.Errorf("the mqedge at %s is too old for this filter, and has too many connections to filter them here: "+
			"upgrade it, or select fewer with --listener or --endpoint", c.addr)
	}
	if !hasFieldsFor(f, list.Connections) {
		return ConnectionList{}, c.tooOldForFilter()
	}
	found := slices.DeleteFunc(list.Connections, mismatch)
	return ConnectionList{Total: len(found), Connections: found[:min(len(found), cmp.Or(limit, defaultLimit))]}, nil
}

func (c *Client) tooOldForFilter() error {
	return fmt.Errorf("the mqedge at %s is too old for this filter: upgrade it", c.addr)
}

// hasFieldsFor reports whether the listed connections have the fields that f compares. The oldest servers omit the protocol and TLS.
func hasFieldsFor(f group.Filter, list []proxy.Connection) bool {
	needsNewerFields := f.Identity != "" || f.Protocol != "" || f.TLSVersion != "" || f.TLSCipher != ""
	hasNewerFields := func(c proxy.Connection) bool { return c.Protocol != "" }
	return len(list) == 0 || !needsNewerFields || slices.ContainsFunc(list, hasNewerFields)
}
