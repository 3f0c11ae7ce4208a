package exhook

import (
	"log/slog"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// An EMQX node and a provider (hook server) may speak different versions of ExHook, EMQX's gRPC protocol for hooks. Versions 2 and 3 are
// compatible: mqedge converts a call from one to the other by changing only its path.
//
// Unless the setting Hooks.CallAs fixes the version, mqedge negotiates it with each provider. It sends the node's first call,
// OnProviderLoaded, in the node's own version. If the provider responds with UNIMPLEMENTED, mqedge repeats the call in the other version.
//
// A provider that accepts only the other version is called a substitute. See substitutes.go for the calls that it gets, and renegotiate.go
// for how a change of version is noticed.

// versionState is what is known about the protocol versions of one provider. Each OnProviderLoaded negotiates again, so this state is
// neither saved nor handed over. The first two arrays are indexed by version, and the third by hook.
type versionState struct {
	converted   [hook.V3 + 1]bool      // Calls of this version must be converted for the provider.
	succeededAt [hook.V3 + 1]time.Time // When a call that was sent in this version last succeeded.
	rechecked   [maxHooks]bool         // UNIMPLEMENTED for this hook has caused a new negotiation. A success of the hook clears it.
}

func (s *versionState) needsConversion(v hook.Version) bool { return s.converted[v] }

// negotiatedFor returns the version in which the provider gets the calls of version v.
func (s *versionState) negotiatedFor(v hook.Version) hook.Version {
	if s.converted[v] {
		return v.Compatible()
	}
	return v
}

// compatibleVersion returns the version to try at a provider that lacks v. It returns false if there is none, as with v1, or if
// Hooks.CallAs has turned negotiation off.
func (r *rules) compatibleVersion(v hook.Version) (hook.Version, bool) {
	other := v.Compatible()
	const unset = 0
	return other, r.callAs == unset && other != v
}

// negotiate sends a node's OnProviderLoaded to a provider in the offered version, and does not wait for the response. Callers offer the
// preferred version: Hooks.CallAs, or else the node's own. If the provider lacks that version, negotiate calls itself with the other.
//
// Only the final response is passed to handleLoadResponse. An OnProviderUnloaded of the node waits until then; see releaseUnload.
func (l *loader) negotiate(p *provider, n *node, offered hook.Version) error {
	first, preferred, callAs := p.conn, l.rules.preferredVersion(n.version), l.rules.callAs
	conn := l.providers.requestStream(p, nil)
	return l.callOn(conn, hook.Method{Version: offered, Hook: hook.ProviderLoaded}, n.request, func(r grpcrelay.Response) {
		// The response no longer applies if the provider has reconnected, the node was forgotten, or a reload changed Hooks.CallAs.
		if outdated := p.conn != first || n.dropped() || callAs != l.rules.callAs; outdated {
			p.releaseUnload(n)
			return
		}
		// Other errors, such as a timeout, say nothing about the versions that the provider has.
		lacksPreferred := offered == preferred && r.Code == codes.Unimplemented
		if other, negotiable := l.rules.compatibleVersion(preferred); negotiable && lacksPreferred {
			err := l.negotiate(p, n, other)
			if err == nil {
				return
			}
			r.Code, r.Text = codes.Unavailable, err.Error()
		}
		if r.Code == codes.OK {
			conn.setLoad(n, loadSucceeded)
		}
		p.releaseUnload(n)
		l.handleLoadResponse(p, n, offered, r)
	})
}

// recordVersion records that the provider takes calls of version v in the accepted version. The caller must call recordHooks next.
func (l *loader) recordVersion(p *provider, v, accepted hook.Version) {
	if p.versions.negotiatedFor(v) == accepted {
		return
	}
	p.versions.converted[v] = accepted != v
	p.wantedHooks[v] = nil // Makes recordHooks process even an unchanged list, because the valid hooks depend on the version.
	l.log.add(slog.LevelInfo, "negotiated the ExHook protocol version with a hook server",
		"endpoint", p.addr, "protocol", v.String(), "called_as", accepted.String())
}
