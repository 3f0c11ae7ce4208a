// Package challenge keeps new clients away from an endpoint that accepts every password, as an EMQX node does that runs without its
// authentication hook. Such a node passes every health check, and may never have told anybody that it lacks its hooks.
//
// To challenge an endpoint is to log in there with a random user name and password (see [probe.Challenge]). That an endpoint accepts the
// challenge proves nothing by itself, because a site may allow anonymous clients. That another endpoint refuses it is not enough either,
// because a node that boots or has lost its hook server refuses everybody. So an endpoint that accepts the challenge is withheld only if
// its upstream has a witness: an endpoint that has refused the challenge, then admitted a device, and then refused the challenge again.
//
// inquiry.go has that rule, and decides when to send a challenge. Every refused challenge is a failed login in EMQX's log, so a healthy
// site gets only one for each endpoint that is new or has returned. [Challenger] sends the challenges and applies the result to the pools.
//
// Package hookgate withholds the nodes that report missing hooks. The two packages exclude endpoints independently, so a refused
// challenge never releases a node that a report withholds.
package challenge
