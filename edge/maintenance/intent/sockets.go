package intent

import (
	"slices"

	"github.com/mqedge/mqedge/edge/maintenance/locate"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// socketIndex knows which endpoints are aliases of each other: their addresses, as written, resolve to the same socket (IP address and
// port). It is immutable.
type socketIndex struct {
	locate.Map
	existing map[string][]sourcedEndpoint // The endpoints that exist, by socket.
	// The sockets and addresses behind which one source lists several servers, as behind a proxy that routes by server name.
	multiServerSockets, multiServerAddresses map[string]bool
}

// sourcedEndpoint is an endpoint with its discovery source.
type sourcedEndpoint struct {
	Subject
	source string
}

// sockets returns the index, which it builds at its first call.
func (d *Drains) sockets() *socketIndex {
	d.indexed.Do(func() { d.index = newSocketIndex(d.knownEndpoints, d.locator) })
	return d.index
}

// newSocketIndex indexes the endpoints of a view. Locate may be nil.
func newSocketIndex(listed map[Place]Endpoint, locate func() locate.Map) *socketIndex {
	s := &socketIndex{
		existing:             make(map[string][]sourcedEndpoint),
		multiServerSockets:   make(map[string]bool),
		multiServerAddresses: make(map[string]bool),
	}
	if locate != nil {
		s.Map = locate()
	}
	for p, e := range listed {
		if e.inPoolOrUnready() {
			s.add(sourcedEndpoint{e.subject(p.Upstream), e.Source})
		}
	}
	return s
}

func (s *socketIndex) add(e sourcedEndpoint) {
	socket := s.Socket(e.Address)
	for _, other := range s.existing[socket] {
		if !e.isDistinctServer(other) {
			continue
		}
		s.multiServerSockets[socket] = true
		if e.Address == other.Address {
			s.multiServerAddresses[e.Address] = true
		}
	}
	s.existing[socket] = append(s.existing[socket], e)
}

// isDistinctServer reports whether two endpoints at one socket are different servers. Only endpoints of one source are compared, because
// each source has its own names for a server.
func (e sourcedEndpoint) isDistinctServer(other sourcedEndpoint) bool {
	if e.source != other.source {
		return false
	}
	if e.Node != "" && other.Node != "" {
		return e.Node != other.Node
	}
	// Two addresses in one upstream count as two servers, because a source is unlikely to list a server twice. So do two host names,
	// because a proxy may route by name.
	bothHaveHostNames := locate.HostName(e.Address) != "" && locate.HostName(other.Address) != ""
	return e.Address != other.Address && (e.Upstream == other.Upstream || bothHaveHostNames)
}

// sameServer reports whether two addresses are known to reach the same server.
func (s *socketIndex) sameServer(a, b string) bool {
	if a == b {
		return !s.multiServerAddresses[a]
	}
	socket := s.Socket(a)
	return socket == s.Socket(b) && !s.multiServerSockets[socket]
}

// endpointsAt returns the existing endpoints that are known to reach the same server as an address.
func (s *socketIndex) endpointsAt(address string) []sourcedEndpoint {
	return slicesx.Filter(s.existing[s.Socket(address)], func(e sourcedEndpoint) bool { return s.sameServer(address, e.Address) })
}

// anySourceNamesNodeAt reports whether an existing endpoint says which node an address reaches.
func (s *socketIndex) anySourceNamesNodeAt(address string) bool {
	return slices.ContainsFunc(s.endpointsAt(address), func(e sourcedEndpoint) bool { return e.Node != "" })
}
