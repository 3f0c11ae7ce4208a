// Package challenge keeps new clients away from an endpoint that accepts every password. An EMQX node does that if it runs without its
// authentication hook, for example because it started before mqedge. Such a node passes every health check, and may never have told any
// mqedge process that it lacks its hooks.
//
// To challenge an endpoint is to log in there with a random user name and password (see [probe.Challenge]). An accepted challenge proves
// nothing by itself, because a site may allow anonymous clients. A refusal at a second endpoint is not enough either, because a node
// refuses everybody while it boots or cannot reach its hook server. So an endpoint that accepts the challenge is withheld only if its
// upstream has a witness. A witness is an endpoint that has refused the challenge, then admitted a device, and then refused the challenge
// again. A backup endpoint cannot be a witness.
//
// For example, node1 accepts the challenge and node2 refuses it. Nothing happens yet, because node2 may be broken. The pool sends the next
// device to node2, and then every eighth. Once a device has logged in there and node2 has refused a second challenge, node2 is a witness,
// and node1 is withheld.
//
// Package edge runs one [Challenger], which sends the challenges and excludes endpoints from their pools. passwordcheck.go has the rule
// about witnesses, and decides when to send a challenge. Every refused challenge is a failed login in EMQX's log, so on a healthy site an
// endpoint is challenged only once, when it is new or has returned.
//
// Package hookgate withholds the nodes that report missing hooks. The two packages exclude endpoints independently, so a node that a report
// withholds stays withheld even if it refuses a challenge.
package challenge
