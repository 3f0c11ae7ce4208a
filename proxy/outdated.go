package proxy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/reason"
)

// A connection is outdated if the listener's TLS settings have changed since its handshake, and would refuse that handshake now.

// checkHandshake returns a refusal if the current TLS settings would not admit the handshake that x describes, and otherwise nil.
func (s *Settings) checkHandshake(x *extra) *refusal {
	if s.Certificates == nil {
		return nil
	}
	if err := s.Certificates.Admits(certs.Handshake{Version: x.tls.version, Verified: x.tls.verified, Chains: x.chains}); err != nil {
		return &refusal{reason: reason.TLSOutdated, status: 403, err: err}
	}
	return nil
}

// reasonToReconnect returns the reason to close the connection after this request or call, or "" to keep it open. Only a new handshake can
// supply a certificate that was not requested before, or a different identity field. refused is nil if the request is served.
func (from *sender) reasonToReconnect(s *Settings, client *access.Client, refused *refusal) (why string) {
	switch {
	case refused != nil && (refused.reason == reason.TLSOutdated || refused.reason == reason.NoIdentity && !client.Forwarded()):
		return refused.reason
	case from.identity != s.Identity && from.handshake != nil && from.handshake.tls.verified:
		return reason.TLSOutdated
	}
	return ""
}

// mayForceReconnect reports whether a gRPC connection that needs a new handshake may be closed. A connection for EMQX's hooks must stay
// open if the new handshake would fail, because EMQX then does not reconnect until its exhook is restarted. Left open, it works again once
// the settings are restored. The handshake is expected to fail if the call is refused although EMQX was asked for a certificate.
func (from *sender) mayForceReconnect(path string, refused *refusal) bool {
	return !isHookCall(path) || refused == nil || !from.certRequested
}

// isHookCall reports whether the path of a call belongs to EMQX's ExHook, even if its version or its method is unknown.
func isHookCall(path string) bool { return strings.HasPrefix(path, "/emqx.exhook.v") }

// outdatedRecountInterval applies while there are outdated clients. Each count visits all connections.
const outdatedRecountInterval = 5 * time.Second

// outdatedClients caches the result of [Listener.Problem]. Outdated clients stay connected, because one wrong file would otherwise take a
// fleet offline.
type outdatedClients struct {
	mu        sync.Mutex
	key       outdatedCacheKey
	countedAt time.Time
	problem   error // nil if no client is outdated
}

// outdatedCacheKey changes whenever further connections may have become outdated.
type outdatedCacheKey struct {
	settings     *Settings
	certsVersion uint64 // from [certs.Store.Version]
	adopted      uint64 // the number of connections adopted from the previous process
}

// Problem returns a [problem.Problem] while the listener has clients that could not connect again with the same handshake, or else nil.
func (l *Listener) Problem() error {
	s, o := l.settings.Load(), &l.outdated
	if s.Certificates == nil {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	key := outdatedCacheKey{s, s.Certificates.Version(), l.adopted.Load()}
	recountDue := o.problem != nil && time.Since(o.countedAt) >= outdatedRecountInterval
	if key != o.key || recountDue {
		o.key, o.countedAt, o.problem = key, time.Now(), l.countOutdated(s)
	}
	return o.problem
}

func (l *Listener) countOutdated(s *Settings) error {
	byCause, total, callers := make(map[string]int), 0, 0
	for c := range l.conns.each {
		if cause, calls := c.outdatedBy(s); cause != "" {
			byCause[cause]++
			if total++; calls {
				callers++
			}
		}
	}
	if total == 0 {
		return nil
	}
	causes := slices.Sorted(maps.Keys(byCause))
	for i, cause := range causes {
		if len(causes) > 1 {
			causes[i] = fmt.Sprintf("for %d, %s", byCause[cause], cause)
		}
	}
	text := fmt.Sprintf("listener %s would no longer admit %s: %s", l.name, numtext.Count(total, "connected client"), strings.Join(causes, "; "))
	if callers > 0 {
		text += fmt.Sprintf("; calls are refused on %s, including any hooks of EMQX", numtext.Count(callers, "gRPC connection"))
	}
	return problem.New(problem.ClientsOutdated, problem.ListenerSubject(l.name), text)
}

// outdatedBy returns why the settings would refuse the client's handshake, or "". HTTP connections are short-lived, so they count only once
// they carry a WebSocket.
func (c *conn) outdatedBy(s *Settings) (cause string, calls bool) {
	c.mu.Lock()
	_, dedicated := c.traffic().lease()
	p, x, served := c.client.protocol(), c.client.extra, c.phase >= phaseServed
	c.mu.Unlock()
	if !served || p.requests && !dedicated || c.closing.Load() {
		return "", false
	}
	if r := s.checkHandshake(x); r != nil {
		return r.err.Error(), p.calls
	}
	if s.NeedsIdentity && !x.tls.verified && x.reported == nil {
		return "the client has sent no certificate, which tls.identity now requires", p.calls
	}
	return "", false
}

// HasClientsOf reports whether a connected client has the given expiring CA in its certificate chain.
func (l *Listener) HasClientsOf(ca certs.Expiry) bool {
	for issuer, clients := range l.issuers.snapshot() {
		if clients > 0 && issuer.DependsOn(ca) {
			return true
		}
	}
	return false
}
