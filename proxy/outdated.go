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

// admitsHandshake applies the current TLS settings to a handshake that may have had other ones. x is of the connection.
func (s *Settings) admitsHandshake(x *extra) *refusal {
	if s.Certificates == nil {
		return nil
	}
	if err := s.Certificates.Admits(certs.Handshake{Version: x.tls.version, Verified: x.tls.verified, Chains: x.chains}); err != nil {
		return &refusal{reason: reason.TLSOutdated, status: 403, err: err}
	}
	return nil
}

// needsHandshake returns why a request or call should be the last of its connection, or "". Only a new handshake can show a certificate for
// which the client was not asked, or another field of it. refused is nil if the request is served.
func (from *sender) needsHandshake(s *Settings, client *access.Client, refused *refusal) (why string) {
	switch {
	case refused != nil && (refused.reason == reason.TLSOutdated || refused.reason == reason.NoIdentity && !client.Forwarded()):
		return refused.reason
	case from.identity != s.Identity && from.handshake != nil && from.handshake.tls.verified:
		return reason.TLSOutdated
	}
	return ""
}

// endsForHandshake reports whether the connection of a call is closed when it needs a new handshake. After a failed handshake, EMQX does not
// connect again until its exhook is restarted. So its connection stays if that would fail, and works again once the settings are restored.
func (from *sender) endsForHandshake(path string, refused *refusal) bool {
	return !isHookCall(path) || refused == nil || !from.asked
}

// isHookCall reports whether the path of a call belongs to EMQX's ExHook, even if its version or its method is unknown.
func isHookCall(path string) bool { return strings.HasPrefix(path, "/emqx.exhook.v") }

// recountOutdated is how often outdated clients are counted while there are any. Each count visits all connections.
const recountOutdated = 5 * time.Second

// outdatedClients is the latest count of the connected clients that the TLS settings would no longer admit. They stay connected, because one
// wrong file would otherwise take a fleet offline.
type outdatedClients struct {
	mu      sync.Mutex
	basis   outdatedBasis
	counted time.Time
	problem error // nil if there are none
}

// outdatedBasis has what can make a connection outdated.
type outdatedBasis struct {
	settings         *Settings
	version, adopted uint64
}

// Problem returns a [problem.Problem] while the listener has clients that could not connect again with the same handshake, or else nil.
func (l *Listener) Problem() error {
	s, o := l.settings.Load(), &l.outdated
	if s.Certificates == nil {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	basis := outdatedBasis{s, s.Certificates.Version(), l.adopted.Load()}
	if basis != o.basis || o.problem != nil && time.Since(o.counted) >= recountOutdated {
		o.basis, o.counted, o.problem = basis, time.Now(), l.countOutdated(s)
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

// outdatedBy returns why the settings would refuse the client's handshake, or "". HTTP connections count only once they carry a WebSocket,
// because they are short otherwise.
func (c *conn) outdatedBy(s *Settings) (cause string, calls bool) {
	c.mu.Lock()
	_, own := c.traffic().lease()
	p, x, served := c.client.protocol(), c.client.extra, c.phase >= phaseServed
	c.mu.Unlock()
	if !served || p.requests && !own || c.closing.Load() {
		return "", false
	}
	if r := s.admitsHandshake(x); r != nil {
		return r.err.Error(), p.calls
	}
	if s.NeedsIdentity && !x.tls.verified && x.reported == nil {
		return "the client has sent no certificate, which tls.identity now requires", p.calls
	}
	return "", false
}

// HasClientsOf reports whether a connected client has a certificate of the CA that expires.
func (l *Listener) HasClientsOf(ca certs.Expiry) bool {
	for issuer, clients := range l.issuers.snapshot() {
		if clients > 0 && issuer.DependsOn(ca) {
			return true
		}
	}
	return false
}
