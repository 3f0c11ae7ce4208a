//go:build !linux

package relay

// ProbeEndpoints returns a zero [Acks] for each pair, because only Linux reports whether an endpoint acknowledges TCP keepalive probes.
func ProbeEndpoints(pairs []Pair, _ TCP) []Acks { return make([]Acks, len(pairs)) }

// ResetEndpoint ends a pair with [UpstreamReset].
func ResetEndpoint(p Pair) { p.Close(UpstreamReset) }
