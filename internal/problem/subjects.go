package problem

// These functions build a [Problem].Subject, which names what is affected. All packages must spell it alike, because draining an endpoint
// or a node silences the problems with that subject.

// ListenerSubject returns "listener NAME".
func ListenerSubject(name string) string { return "listener " + name }

// UpstreamSubject returns "upstream NAME".
func UpstreamSubject(name string) string { return "upstream " + name }

// EndpointSubject returns "endpoint ADDRESS of UPSTREAM".
func EndpointSubject(address, upstream string) string {
	return "endpoint " + address + " of " + upstream
}

// NodeSubject returns "node NODE of UPSTREAM".
func NodeSubject(node, upstream string) string { return "node " + node + " of " + upstream }
