package access

// LacksServerName reports whether a client has sent no TLS server name (SNI), although the right name would have led it to an upstream.
// Use it only to explain a refusal, never to admit a client.
func (p *Policy[U]) LacksServerName(peer *Peer, r *Request) bool {
	if p.Routes == nil {
		return false
	}
	d, _ := p.Decide(peer, r)
	// d.position is the route that matches the usual reading of the path. d.Choice differs if the client was refused before routing,
	// or if another reading of the path has led to a refusal or a redirect. A server name might not help in those cases.
	gotUsualRoute := d.Choice == &p.Routes.Choices[d.position]
	if !gotUsualRoute || d.Client.ServerName() != "" {
		return false
	}
	c := d.Client.routeClient(r)
	c.Host, c.Path = d.Host, d.Path
	for rule := range d.position { // The first matching route wins, so only earlier routes matter.
		if p.Routes.Choices[rule].Upstream != "" && p.Routes.Table.MeetsAllButServerName(rule, &c) {
			return true
		}
	}
	return false
}
