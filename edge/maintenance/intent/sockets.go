package intent

import (
	"slices"

	"github.com/mqedge/mqedge/edge/maintenance/locate"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// sockets knows which endpoints of a view are aliases of each other, which means that they reach the same socket. It is immutable.
type sockets struct {
	locate.Map
	existing map[string][]sourced // The endpoints that exist, by socket.
	// These are the sockets and the addresses behind which a source sees several servers, as behind a proxy that routes by server name.
	sharedSockets, sharedAddresses map[string]bool
}

// sourced is an endpoint with its source.
type sourced struct {
	Subject
	source string
}

// sockets returns the index, which it builds at its first call.
func (d *Drains) sockets() *sockets {
	d.indexed.Do(func() { d.index = newSockets(d.listed, d.locator) })
	return d.index
}

// newSockets indexes the endpoints of a view. Locate may be nil.
func newSockets(listed map[Place]Endpoint, locate func() locate.Map) *sockets {
	s := &sockets{existing: make(map[string][]sourced), sharedSockets: make(map[string]bool), sharedAddresses: make(map[string]bool)}
	if locate != nil {
		s.Map = locate()
	}
	for p, e := range listed {
		if e.exists() {
			s.add(sourced{e.subject(p.Upstream), e.Source})
		}
	}
	return s
}

func (s *sockets) add(e sourced) {
	socket := s.Socket(e.Address)
	for _, other := range s.existing[socket] {
		if !e.isToldFrom(other) {
			continue
		}
		s.sharedSockets[socket] = true
		if e.Address == other.Address {
			s.sharedAddresses[e.Address] = true
		}
	}
	s.existing[socket] = append(s.existing[socket], e)
}

// isToldFrom reports whether one source presents two endpoints as different servers. Different sources have their own names for the same one.
func (e sourced) isToldFrom(other sourced) bool {
	if e.source != other.source {
		return false
	}
	if e.Node != "" && other.Node != "" {
		return e.Node != other.Node
	}
	bothHaveHostNames := locate.HostName(e.Address) != "" && locate.HostName(other.Address) != ""
	return e.Address != other.Address && (e.Upstream == other.Upstream || bothHaveHostNames)
}

// same reports whether two addresses are known to reach the same server.
func (s *sockets) same(a, b string) bool {
	if a == b {
		return !s.sharedAddresses[a]
	}
	socket := s.Socket(a)
	return socket == s.Socket(b) && !s.sharedSockets[socket]
}

// at returns the existing endpoints that are known to reach the same server as an address.
func (s *sockets) at(address string) []sourced {
	return slicesx.Filter(s.existing[s.Socket(address)], func(e sourced) bool { return s.same(address, e.Address) })
}

// hasNode reports whether an existing endpoint says which node an address reaches.
func (s *sockets) hasNode(address string) bool {
	return slices.ContainsFunc(s.at(address), func(e sourced) bool { return e.Node != "" })
}
