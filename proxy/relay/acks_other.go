//go:build !linux

package relay

// ProbeEndpoints knows nothing, because only Linux reports acknowledgements.
func ProbeEndpoints(pairs []Pair, _ TCP) []Acks { return make([]Acks, len(pairs)) }

// ResetEndpoint ends a pair with [UpstreamReset].
func ResetEndpoint(p Pair) { p.Close(UpstreamReset) }
