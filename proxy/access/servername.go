package access

// LacksServerName reports whether a client has sent no TLS server name (SNI), although the right name would have led it to an upstream.
// Use it only to explain a refusal, never to admit a client.
func (p *Policy[U]) LacksServerName(peer *Peer, r *Request) bool {
	if p.Routes == nil {
		return false
	}
	d, _ := p.Decide(peer, r)
	// A server name might not help if the client was refused before routing, or if an ambiguous URL path has overridden its route.
	matchedRoute := &p.Routes.Choices[d.usualIndex]
	if d.Choice != matchedRoute || d.Client.ServerName() != "" {
		return false
	}
	c := d.Client.routeClient(r)
	c.Host, c.Path = d.Host, d.Path
	for i := range d.usualIndex { // The first matching route wins, so only earlier routes matter.
		if p.Routes.Choices[i].Upstream != "" && p.Routes.Table.MeetsAllButServerName(i, &c) {
			return true
		}
	}
	return false
}
