// Package delivery finds the EMQX nodes that accept clients but are not part of their cluster.
//
// A [Check] keeps one MQTT connection to each node of an upstream (link.go). In each round it publishes on all of them, and notes which node
// has heard which (round.go). The judge turns that into a [Verdict] for each node (judge.go). It does no I/O and reads no clock. A [Result] has
// the verdicts (result.go), and says which nodes get no clients (withhold.go).
//
// A refusal counts against a node only if the same account works at another (account.go).
//
// Everything that is in doubt is only reported, because a wrong exclusion overloads the other nodes.
package delivery
