package access

// LacksServerName reports whether a client has no server name (SNI), and a route would admit the client if it had the right one. It is for
// explaining a refusal, and must not be used to admit the client.
func (p *Policy[U]) LacksServerName(peer *Peer, r *Request) bool {
	if p.Routes == nil {
		return false
	}
	d, _ := p.Decide(peer, r) // A client that is refused before the routes has no Choice.
	// Choice is not the route at d.position if an unusual interpretation of the path was refused. A server name might not help then.
	gotUsualRoute := d.Choice == &p.Routes.Choices[d.position]
	if !gotUsualRoute || d.Client.ServerName() != "" {
		return false
	}
	c := d.Client.routeClient(r)
	c.Host, c.Path = d.Host, d.Path
	for rule := range d.position { // Only a rule before the one that has matched could change the result.
		if p.Routes.Choices[rule].Upstream != "" && p.Routes.Table.MeetsAllButServerName(rule, &c) {
			return true
		}
	}
	return false
}
