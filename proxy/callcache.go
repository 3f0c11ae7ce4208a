package proxy

import (
	"weak"

	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// maxCachedHeaders bounds a [callCache]. It exceeds the number of EMQX's hooks, each of which has a header of its own.
const maxCachedHeaders = 32

// callCache caches the access decisions that have admitted gRPC calls on one connection. EMQX repeats the same few headers, and deciding
// anew would be a tenth of each call's cost. All entries belong to one version of the settings, so a reload invalidates them.
//
// The zero value is empty. Only the connection's [callGate] uses the cache, so it has no lock.
type callCache struct {
	settings weak.Pointer[Settings]                    // An idle connection must not keep the settings from before a reload in memory.
	byHeader map[*grpcrelay.Header]grpcrelay.Admission // Equal headers usually share one pointer.
}

// find returns the admission of an earlier call with the same header, if it is still valid.
func (c *callCache) find(s *Settings, from *peerInfo, h *grpcrelay.Header) (grpcrelay.Admission, bool) {
	a, found := c.byHeader[h]
	if !found || c.settings.Value() != s || !s.allowsCachedDecisions(from) {
		return grpcrelay.Admission{}, false
	}
	return a, true
}

// add caches the admission of a call, unless find could never return it. If the cache is outdated or full, it is emptied first.
func (c *callCache) add(s *Settings, from *peerInfo, h *grpcrelay.Header, a grpcrelay.Admission) {
	if !h.Repeats() || !s.allowsCachedDecisions(from) {
		return
	}
	if c.settings.Value() != s || len(c.byHeader) >= maxCachedHeaders {
		c.settings = weak.Make(s)
		c.byHeader = make(map[*grpcrelay.Header]grpcrelay.Admission)
	}
	c.byHeader[h] = a
}

// allowsCachedDecisions reports whether an earlier admission of the peer under these settings is still valid. It is checked for every
// call, because address lists, blocks and the validity of a certificate can change without a reload.
func (s *Settings) allowsCachedDecisions(from *peerInfo) bool {
	return s.Upholds(&from.peer) && s.checkHandshake(from.handshake) == nil
}
