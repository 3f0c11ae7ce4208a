package problem

// These functions build a [Problem].Subject, which names what is affected. All packages must spell it alike, because draining an endpoint
// or a node silences the problems with that subject.

// ListenerSubject returns the subject of a problem of a listener.
func ListenerSubject(name string) string { return "listener " + name }

// UpstreamSubject returns the subject of a problem of a whole upstream.
func UpstreamSubject(name string) string { return "upstream " + name }

// EndpointSubject returns the subject of a problem of an endpoint.
func EndpointSubject(address, upstream string) string {
	return "endpoint " + address + " of " + upstream
}

// NodeSubject returns the subject of a problem of an EMQX node.
func NodeSubject(node, upstream string) string { return "node " + node + " of " + upstream }
