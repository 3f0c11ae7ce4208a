package convert

// Access has the imported proxy's access rules for a port at which load balancers send the client's address in a PROXY header.
type Access struct {
	Peers   Addresses // The addresses that may open a TCP connection.
	Senders Addresses // The peers that must send a PROXY header, and are trusted to.
	Clients Addresses // The clients that are served, by the address in the header, or else by the peer's address.
}

// Listener converts the rules for an mqedge listener: trust has the peers that must send a header, and served has the allowed clients.
//
// An address in Clients but not in Peers may connect only through a load balancer. mqedge cannot express that, because it has one list for
// clients with and without a header. Allowing the address would let it bypass the load balancer, so it goes into refused. ok is false if
// refused has at least half of all IPv4 or IPv6 addresses, which would make the listener useless.
func (a Access) Listener() (trust, served, refused Addresses, ok bool) {
	trust = a.Senders.And(a.Peers)
	served = a.Clients.And(a.Peers)
	if !trust.Empty() {
		refused = a.Clients.Without(a.Peers)
	}
	return trust, served, refused, !refused.Most()
}
