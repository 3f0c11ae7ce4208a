// Package discovery knows which endpoints an upstream has.
//
// Each [Source] sends a [Report] whenever its endpoints change. The upstream's [Inventory] merges the reports with the endpoints of the
// configuration file, and gives the result to the pool. Other packages ask the inventory whether an endpoint exists, and why it is absent
// from the pool, so they need not know which sources there are.
//
// The sources are the packages dns, kubernetes and gossipsource. The packages announce and docker work on the other side of gossip: they
// announce the endpoints of this host.
package discovery
