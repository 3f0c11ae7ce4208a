package access

// LacksServerName reports whether a client has sent no TLS server name (SNI), although the right name would have led it to an upstream.
// Use it only to explain a refusal, never to admit a client.
func (p *Policy[U]) LacksServerName(peer *Peer, r *Request) bool {
	if p.Routes == nil {
		return false
	}
	d, _ := p.Decide(peer, r) // d is valid after a refusal too.
	// A server name might not help if something other than the matched route has decided, such as a block or a path like /public/..;/admin.
	matchedRoute := &p.Routes.Choices[d.matchIndex]
	if d.Choice != matchedRoute || d.Client.ServerName() != "" {
		return false
	}
	c := d.Client.valuesForRouting(r)
	c.Host, c.Path = d.Host, d.Path
	for i := range d.matchIndex { // The first matching route wins, so only earlier routes matter.
		if p.Routes.Choices[i].hasUpstream() && p.Routes.Table.MeetsAllButServerName(i, &c) {
			return true
		}
	}
	return false
}
