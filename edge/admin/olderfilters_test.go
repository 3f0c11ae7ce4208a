package admin

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/group"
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
		filter group.Filter
		first  int
	}{
		{group.Filter{Username: "ann"}, 0},
		{group.Filter{ClientIDPrefix: "dev-"}, 1},
		{group.Filter{Network: netip.MustParsePrefix("10.0.1.0/24")}, 1},
	} {
		list, err := c.Connections(t.Context(), test.filter, 1)
		if err != nil || list.Total != 2 || !slices.Equal(list.Connections, all[test.first:][:1]) {
			t.Errorf("%+v: got %+v, %v", test.filter, list, err)
		}
	}
	if _, err := c.Connections(t.Context(), group.Filter{TLSVersion: "none"}, 1); err == nil || !strings.Contains(err.Error(), "too old") {
		t.Errorf("a field that the server does not list: %v", err)
	}
	c = serveWithoutFilters(t, maxClientSideFiltered+1, all...)
	if _, err := c.Connections(t.Context(), group.Filter{Username: "ann"}, 1); err == nil || !strings.Contains(err.Error(), "too many") {
		t.Errorf("more connections than the client filters: %v", err)
	}
}

func TestAnOldServerNeverIgnoresAFilterOfRefusedClientsOrACount(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/refused" {
			writeError(w, http.StatusNotFound, unknownPath+" "+r.URL.Path)
			return
		}
		writeJSON(w, http.StatusOK, RefusedList{Total: 7})
	}))
	t.Cleanup(server.Close)
	c := NewClient(server.Listener.Addr().String())
	if list, err := c.Refused(t.Context(), RefusedQuery{ClientID: "dev-7", Since: time.Minute}); err != nil || list.Total != 7 {
		t.Errorf("filters that every version knows: %+v, %v", list, err)
	}
	for _, query := range []RefusedQuery{{Username: "ann"}, {Reason: "denied"}} {
		if _, err := c.Refused(t.Context(), query); err == nil || !strings.Contains(err.Error(), "too old") {
			t.Errorf("%+v: %v", query, err)
		}
	}
	if _, err := c.RefusedGroups(t.Context(), RefusedQuery{}, group.ByReason); !errors.Is(err, ErrUnknownPath) {
		t.Errorf("a count: %v", err)
	}
}
