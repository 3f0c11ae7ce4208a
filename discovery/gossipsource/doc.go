// Package gossipsource gives an upstream the endpoints that members of gossip announce for its service.
//
// Gossip cannot tell whether the endpoints of an unreachable member still work, so the [Source] passes on what the pool knows of them. It
// also reports node names that several hosts use at the same time.
package gossipsource
