package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/dial"
)

const (
	dashboardPort    = 18083
	availabilityPath = "/api/v5/load_rebalance/availability_check"
	statusPath       = "/status"

	maxBody       = 4 << 10
	maxStatusOnly = 1024 // addresses
)

// EMQX asks the HTTP API of the node whether it accepts clients (availability_check) or, if it has no such API, whether it runs (/status).
// It remembers which API an address has until /status fails. The zero value is ready to use. It must not be copied.
type EMQX struct {
	Port   int    // of the dashboard; 0 = 18083. EMQX 4 has /status on 8081
	Path   string // of availability_check; "" is that of EMQX 5 and later
	Dialer dial.Dialer

	Authorization string // The value of that header, which availability_check requires before EMQX 5.4; "" is none.

	mu         sync.Mutex
	statusOnly map[string]bool // addresses without availability_check
}

var errNoSuchAPI = errors.New("no availability_check")

// Probe implements [balancer.Prober].
func (e *EMQX) Probe(ctx context.Context, addr string) error {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	return result(ctx, e.probe(ctx, addr))
}

func (e *EMQX) probe(ctx context.Context, addr string) error {
	api := HTTP{Port: cmp.Or(e.Port, dashboardPort), Dialer: e.Dialer, Authorization: e.Authorization}
	if !e.hasOnlyStatus(addr) {
		if err := api.get(ctx, addr, cmp.Or(e.Path, availabilityPath), judgeAvailability); err != errNoSuchAPI {
			return err
		}
	}
	err := api.get(ctx, addr, statusPath, judgeStatus)
	e.remember(addr, err == nil)
	return err
}

// Inherit copies what a prober that e replaces has learned, so that no node logs another warning about a missing API.
func (e *EMQX) Inherit(before *EMQX) {
	before.mu.Lock()
	statusOnly := maps.Clone(before.statusOnly)
	before.mu.Unlock()
	e.mu.Lock()
	defer e.mu.Unlock()
	e.statusOnly = statusOnly
}

func (e *EMQX) hasOnlyStatus(addr string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.statusOnly[addr]
}

func (e *EMQX) remember(addr string, statusOnly bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !statusOnly {
		delete(e.statusOnly, addr)
		return
	}
	if e.statusOnly == nil || len(e.statusOnly) >= maxStatusOnly { // addresses change, and nobody reports which are gone
		e.statusOnly = make(map[string]bool)
	}
	e.statusOnly[addr] = true
}

func judgeAvailability(path string, r *http.Response) error {
	switch r.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusNotFound,
		http.StatusUnauthorized, http.StatusForbidden: // before EMQX 5.4 it requires credentials
		return errNoSuchAPI
	case http.StatusServiceUnavailable:
		if r.Header.Get("Retry-After") != "" && !strings.Contains(body(r), "NODE_EVACUATING") {
			return fmt.Errorf("%w: EMQX is starting", unexpected(path, r))
		}
		return balancer.Draining{Reason: "EMQX is evacuating, rebalancing or purging this node"}
	}
	return unexpected(path, r)
}

func judgeStatus(path string, r *http.Response) error {
	switch text := body(r); {
	case r.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%w: is this the port of EMQX's dashboard (of its management API in EMQX 4)?", unexpected(path, r))
	case r.StatusCode != http.StatusOK:
		return unexpected(path, r)
	case !strings.Contains(text, "is running"): // EMQX 5.0.0 answers 200 in any state
		return fmt.Errorf("the response to GET %s does not say that EMQX is running", path)
	}
	return nil
}

// body returns the beginning of the body, or as much of it as could be read.
func body(r *http.Response) string {
	b, _ := io.ReadAll(io.LimitReader(r.Body, maxBody))
	return string(b)
}
