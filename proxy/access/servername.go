package access

// LacksServerName reports whether a client has no server name (SNI), and a route would admit the client if it had the right one. It is for
// explaining a refusal, and permits nothing.
func (p *Policy[U]) LacksServerName(peer *Peer, r *Request) bool {
	if p.Routes == nil {
		return false
	}
	d, _ := p.Decide(peer, r) // A client that is refused before the routes has no Choice.
	// A route that refuses only an unusual reading of the path is not the one at d.position, and may refuse the client with a name too.
	reachedItsRoute := d.Choice == &p.Routes.Choices[d.position]
	if !reachedItsRoute || d.Client.ServerName() != "" {
		return false
	}
	c := d.Client.describe(r)
	c.Host, c.Path = d.Host, d.Path
	for rule := range d.position { // The rules after the client's own are never tried.
		if p.Routes.Choices[rule].Upstream != "" && p.Routes.Table.MeetsAllButServerName(rule, &c) {
			return true
		}
	}
	return false
}
