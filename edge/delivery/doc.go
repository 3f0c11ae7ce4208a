// Package delivery implements the delivery check, which finds EMQX nodes that accept clients but are cut off from their cluster (a split
// brain). Such a node passes ordinary health checks, although its clients' messages do not reach the other nodes. Package edge runs a
// [Check] for each upstream with health.delivery, and commands such as mqedge doctor run it once.
//
// A Check (check.go) keeps one MQTT connection to each node (link.go). In each round, it publishes a message on every connection, and notes
// which nodes deliver which messages (round.go). Node A "hears" node B if the message that was published on B arrives on the connection to
// A.
//
// The judge turns these observations into a [Verdict] for each node (judge.go). It does no I/O and reads no clock. For example, if node1
// and node2 hear each other and node3 hears only itself, node1 and node2 are the majority, and node3 is [Outside]. A [Result] holds the
// verdicts (result.go), and says which nodes are withheld, which means that they get no new clients (withhold.go). The
// [Policy] decides whether and when the connected clients of a node that is outside have to leave.
//
// If a node refuses the check's login or topic, that counts against the node only if the same account works at another node (account.go).
// Otherwise the check's password or ACL is probably wrong. A booting node may admit the check and then refuse everybody, so a second
// login confirms each connection some seconds later (confirm.go).
//
// When the evidence is unclear, the check only reports the problem, because withholding the wrong nodes would overload the remaining nodes.
package delivery
