package proxy

import (
	"weak"

	"github.com/mqedge/mqedge/proxy/grpcrelay"
)

// maxAdmitted is more than the number of EMQX's hooks, each of which has a header of its own.
const maxAdmitted = 32

// admitted remembers how the calls of one connection were admitted under one version of the settings. A decision for every call would be
// a tenth of its cost, although EMQX repeats the same few headers.
type admitted struct {
	settings weak.Pointer[Settings] // An idle connection must not keep the settings from before a reload in memory.
	byHeader map[*grpcrelay.Header]grpcrelay.Admission
}

// find returns the admission of an earlier call with the same header, if it still holds.
func (m *admitted) find(s *Settings, from *sender, h *grpcrelay.Header) (grpcrelay.Admission, bool) {
	a, found := m.byHeader[h]
	if !found || m.settings.Value() != s || !s.upholdsDecisions(from) {
		return grpcrelay.Admission{}, false
	}
	return a, true
}

// add remembers the admission of a call, unless find could not use it.
func (m *admitted) add(s *Settings, from *sender, h *grpcrelay.Header, a grpcrelay.Admission) {
	if !h.Repeats() || !s.upholdsDecisions(from) {
		return
	}
	if m.settings.Value() != s || len(m.byHeader) >= maxAdmitted {
		m.settings = weak.Make(s)
		m.byHeader = make(map[*grpcrelay.Header]grpcrelay.Admission)
	}
	m.byHeader[h] = a
}

// upholdsDecisions reports whether these settings would admit a request of the sender again that they have admitted before. It applies the
// rules that can change without a reload.
func (s *Settings) upholdsDecisions(from *sender) bool {
	return s.Upholds(&from.peer) && s.admitsHandshake(from.handshake) == nil
}
