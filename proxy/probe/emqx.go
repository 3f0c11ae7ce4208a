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
	maxStatusOnly = 1024 // The maximum size of EMQX.statusOnly.
)

// EMQX is a health check that asks a node's HTTP API whether the node accepts clients (availability_check). If the node lacks that API, the
// check only asks whether it runs (/status), and keeps doing so until /status fails. The zero value is ready to use. It must not be copied.
type EMQX struct {
	Port   int    // The dashboard's port; 0 means 18083. EMQX 4 has /status on 8081.
	Path   string // The path of availability_check; "" means the path in EMQX 5 and later.
	Dialer dial.Dialer

	Authorization string // The Authorization header, if any. availability_check requires it before EMQX 5.4.

	mu         sync.Mutex
	statusOnly map[string]bool // addresses without availability_check
}

// errNoSuchAPI makes the probe fall back to /status.
var errNoSuchAPI = errors.New("no availability_check")

// Probe implements [balancer.Prober].
func (e *EMQX) Probe(ctx context.Context, addr string) error {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	return probeResult(ctx, e.probe(ctx, addr))
}

func (e *EMQX) probe(ctx context.Context, addr string) error {
	api := HTTP{Port: cmp.Or(e.Port, dashboardPort), Dialer: e.Dialer, Authorization: e.Authorization}
	if !e.hasOnlyStatus(addr) {
		if err := api.get(ctx, addr, cmp.Or(e.Path, availabilityPath), checkAvailability); err != errNoSuchAPI {
			return err
		}
	}
	err := api.get(ctx, addr, statusPath, checkStatus)
	e.setStatusOnly(addr, err == nil)
	return err
}

// Inherit copies the list of nodes without availability_check from the prober that e replaces. Asking such a node again would make it log
// another warning.
func (e *EMQX) Inherit(previous *EMQX) {
	previous.mu.Lock()
	statusOnly := maps.Clone(previous.statusOnly)
	previous.mu.Unlock()
	e.mu.Lock()
	defer e.mu.Unlock()
	e.statusOnly = statusOnly
}

func (e *EMQX) hasOnlyStatus(addr string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.statusOnly[addr]
}

func (e *EMQX) setStatusOnly(addr string, statusOnly bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !statusOnly {
		delete(e.statusOnly, addr)
		return
	}
	if e.statusOnly == nil || len(e.statusOnly) >= maxStatusOnly { // Nothing else removes the addresses of nodes that are gone.
		e.statusOnly = make(map[string]bool)
	}
	e.statusOnly[addr] = true
}

func checkAvailability(path string, r *http.Response) error {
	switch r.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusNotFound,
		http.StatusUnauthorized, http.StatusForbidden: // before EMQX 5.4 it requires credentials
		return errNoSuchAPI
	case http.StatusServiceUnavailable:
		isStarting := r.Header.Get("Retry-After") != "" && !strings.Contains(body(r), "NODE_EVACUATING")
		if isStarting {
			return fmt.Errorf("%w: EMQX is starting", unexpectedStatus(path, r))
		}
		return balancer.Draining{Reason: "EMQX is evacuating, rebalancing or purging this node"}
	}
	return unexpectedStatus(path, r)
}

func checkStatus(path string, r *http.Response) error {
	switch text := body(r); {
	case r.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%w: is this the port of EMQX's dashboard (of its management API in EMQX 4)?", unexpectedStatus(path, r))
	case r.StatusCode != http.StatusOK:
		return unexpectedStatus(path, r)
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
