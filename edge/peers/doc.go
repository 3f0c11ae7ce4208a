// Package peers holds what edges share with each other through gossip, other than endpoints and the intents of operators:
//
//   - health reports: which endpoints an edge has seen fail (health.go, reports.go);
//   - secrets that the keys of TLS session tickets are derived from (tickets.go);
//   - automatic certificates: who orders them (orders.go), how they get to other edges (certificates.go), and how released versions
//     share them (released.go).
//
// It also connects package maintenance to the other members (members.go).
//
// Other versions of mqedge read the records that edges exchange. Their formats must stay compatible.
package peers
