package convert

// Access is who may connect if load balancers send the client's address in a PROXY header.
type Access struct {
	Peers   Addresses // connections from them are accepted
	Senders Addresses // peers that must send a header, which is accepted
	Clients Addresses // who is served, by the address in the header, or else by its own
}

// Listener converts the access rules to those of mqedge: which peers must send a header, and who is served. mqedge has a single list for
// clients with and without a header. So peers that are not accepted are also refused as clients of a load balancer; refused contains those
// that were served there. If that would be nearly all clients, ok is false: the listener would either be useless, or open to all.
func (a Access) Listener() (trust, served, refused Addresses, ok bool) {
	trust = a.Senders.And(a.Peers)
	served = a.Clients.And(a.Peers)
	if !trust.Empty() {
		refused = a.Clients.Without(a.Peers)
	}
	return trust, served, refused, !refused.Most()
}
