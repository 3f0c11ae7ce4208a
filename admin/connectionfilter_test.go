package admin

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/proxy"
)

// serveWithoutFilters is an old server, which ignores all filters and claims to have this many connections.
func serveWithoutFilters(t *testing.T, total int, all ...proxy.Connection) *Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		limit, _ := strconv.Atoi(r.URL.Query().Get("limit"))
		w.Header().Set(totalHeader, strconv.Itoa(total))
		json.NewEncoder(w).Encode(all[:min(len(all), limit)])
	}))
	t.Cleanup(server.Close)
	return NewClient(server.Listener.Addr().String())
}

func TestAFilterThatAnOldServerIgnoresGivesNoWrongResult(t *testing.T) {
	all := []proxy.Connection{
		{ID: 1, ClientID: "gateway", Username: "ann", Client: netip.MustParseAddrPort("10.0.0.1:1")},
		{ID: 2, ClientID: "dev-1", Username: "bob", Client: netip.MustParseAddrPort("10.0.1.1:1")},
		{ID: 3, ClientID: "dev-2", Username: "ann", Client: netip.MustParseAddrPort("10.0.1.2:1")},
	}
	c := serveWithoutFilters(t, len(all), all...)
	for _, test := range []struct {
		filter ConnectionFilter
		first  int
	}{
		{ConnectionFilter{Username: "ann", Limit: 1}, 0},
		{ConnectionFilter{ClientIDPrefix: "dev-", Limit: 1}, 1},
		{ConnectionFilter{Network: netip.MustParsePrefix("10.0.1.0/24"), Limit: 1}, 1},
	} {
		list, err := c.Connections(t.Context(), test.filter)
		if err != nil || list.Total != 2 || !slices.Equal(list.Connections, all[test.first:][:1]) {
			t.Errorf("%+v: got %+v, %v", test.filter, list, err)
		}
	}
	if _, err := c.Connections(t.Context(), ConnectionFilter{TLSVersion: "none", Limit: 1}); err == nil || !strings.Contains(err.Error(), "too old") {
		t.Errorf("a field that the server does not list: %v", err)
	}
	c = serveWithoutFilters(t, maxFilteredHere+1, all...)
	if _, err := c.Connections(t.Context(), ConnectionFilter{Username: "ann", Limit: 1}); err == nil || !strings.Contains(err.Error(), "too many") {
		t.Errorf("more connections than the client filters: %v", err)
	}
}

func TestAnAddressOrANetworkIsReadInEveryUsualForm(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.7": "10.0.0.7/32", "10.0.0.7:1883": "10.0.0.7/32", "10.0.0.7/24": "10.0.0.0/24", "::ffff:10.0.0.7/120": "10.0.0.0/24",
		"[fe80::1%eth0]:1": "fe80::1/128", "2001:db8::/32": "2001:db8::/32",
	} {
		if got, err := ParseNetwork(text); err != nil || got.String() != want {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
}
