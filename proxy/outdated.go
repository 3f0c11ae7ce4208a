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

// A reload can tighten a listener's TLS settings while clients are connected. A connection is "outdated" if the new settings would refuse
// its handshake. Such clients are reported to the operator but not disconnected, because one wrong file could take a whole fleet offline.
// But their next HTTP request or gRPC call is refused, which usually also closes that connection.

// checkHandshake returns a refusal if the current TLS settings would not admit the client's handshake, as stored in x.
func (s *Settings) checkHandshake(x *clientExtra) *refusal {
	if s.Certificates == nil {
		return nil
	}
	if err := s.Certificates.Admits(certs.Handshake{Version: x.tls.version, Verified: x.tls.verified, Chains: x.chains}); err != nil {
		return &refusal{reason: reason.TLSOutdated, status: 403, err: err}
	}
	return nil
}

// reasonForNewHandshake returns why the connection should be closed after this HTTP request or gRPC call, or "" to keep it open. Closing
// forces a new handshake, which is needed to get a missing certificate or to apply a changed tls.identity. refused may be nil.
func (from *peerInfo) reasonForNewHandshake(s *Settings, client *access.Client, refused *refusal) (why string) {
	switch {
	// A load balancer's new handshake would not identify a forwarded client.
	case refused != nil && (refused.reason == reason.TLSOutdated || refused.reason == reason.NoIdentity && !client.Forwarded()):
		return refused.reason
	case from.identityField != s.Identity && from.handshake != nil && from.handshake.tls.verified:
		return reason.TLSOutdated
	}
	return ""
}

// mayForceReconnect reports whether a gRPC connection that needs a new handshake may be closed.
//
// It must stay open if the call is a refused hook of EMQX and the handshake has already asked for a certificate. In that case a new
// handshake would probably fail too, and EMQX would not reconnect until its exhook is restarted. An open connection works again once the
// settings are restored.
func (from *peerInfo) mayForceReconnect(path string, refused *refusal) bool {
	return !isHookCall(path) || refused == nil || !from.certRequested
}

// isHookCall reports whether the path of a call belongs to EMQX's ExHook, even if its version or its method is unknown.
func isHookCall(path string) bool { return strings.HasPrefix(path, "/emqx.exhook.v") }

// outdatedRecountInterval is how often outdated clients are counted again, while there are any. Each count visits all connections.
const outdatedRecountInterval = 5 * time.Second

// outdatedClients caches the result of [Listener.Problem].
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
	s, o := l.settings.Load(), &l.outdatedTLS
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
	byCause, total, grpcConns := make(map[string]int), 0, 0
	for c := range l.conns.each {
		if cause, isGRPC := c.outdatedBy(s); cause != "" {
			byCause[cause]++
			if total++; isGRPC {
				grpcConns++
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
	if grpcConns > 0 {
		text += fmt.Sprintf("; calls are refused on %s, including any hooks of EMQX", numtext.Count(grpcConns, "gRPC connection"))
	}
	return problem.New(problem.ClientsOutdated, problem.ListenerSubject(l.name), text)
}

// outdatedBy returns why the settings would refuse the client's handshake, or "". HTTP connections are short-lived, so they count only once
// they carry a WebSocket.
func (c *conn) outdatedBy(s *Settings) (cause string, isGRPC bool) {
	c.mu.Lock()
	_, hasOwnEndpoint := c.protocolState().latestLease() // For HTTP, only after an Upgrade request.
	p, x, served := c.client.protocol(), c.client.extra, c.phase >= phaseServed
	c.mu.Unlock()
	if !served || p.isHTTP && !hasOwnEndpoint || c.closing.Load() {
		return "", false
	}
	if r := s.checkHandshake(x); r != nil {
		return r.err.Error(), p.isGRPC
	}
	describedByLoadBalancer := x.reported != nil
	if s.NeedsIdentity && !x.tls.verified && !describedByLoadBalancer {
		return "the client has sent no certificate, which tls.identity now requires", p.isGRPC
	}
	return "", false
}

// HasClientsOf reports whether a connected client has the CA that ca describes in its certificate chain.
func (l *Listener) HasClientsOf(ca certs.Expiry) bool {
	for issuer, clients := range l.issuers.snapshot() {
		if clients > 0 && issuer.DependsOn(ca) {
			return true
		}
	}
	return false
}
