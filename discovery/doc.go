// Package discovery keeps track of which endpoints an upstream has, whether they are listed in the configuration file or found through DNS,
// Kubernetes or gossip. It says which endpoints exist; package balancer says which of them work.
//
// A [Source] is one way to find endpoints, and sends a [Report] whenever its endpoints change. Each upstream has an [Inventory], which
// merges the reports with the endpoints of the configuration file, and gives the result to the upstream's pool. Other packages ask the
// inventory whether an endpoint exists, and why it is absent from the pool, so they need not know which sources there are. Start reading at
// source.go.
//
// The sources are in the packages dns, kubernetes and gossipsource. The packages announce and docker are the sending side of gossip: they
// tell other hosts about the endpoints of this host. Package gossip carries those announcements.
package discovery
