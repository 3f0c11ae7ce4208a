// Package intent says what operators have asked for: drains of endpoints, nodes and hosts, shares of routes, bans, kicks and rebalances. Withdrawals by gossip and
// terminating pods are intents too.
//
// Intents are kept as records of a [records.Store]. A [Book] joins the store with a [View] of the edge and a time, and has three kinds of methods:
//
//   - Commands, such as [Book.Drain], write records.
//   - [Book.Desired] turns the records into the desired [State]. It changes nothing, and depends on nothing else.
//   - [Book.Configured], [Book.Follow] and [Book.Prolong] write what the edge has to remember of its own past, such as a former name of an upstream.
//
// # When a record ends
//
//   - A drain belongs to the endpoint, node or host that it was given for, whatever its address or the name of its upstream is later. It ends with a command,
//     with its pod, or a week after the last edge has lost its endpoint. scope.go and aliases.go decide which endpoints that means.
//   - A share ends on an edge, for good, when that edge loads a file that lacks the route or has another share for it. It stays on the other edges. An edge
//     that joins later, or gets the route later, takes it up unless it has ended on all edges that used it.
//   - A ban ends at its time or with a command, and then counts against no limit.
//   - A kick ends after a minute. An edge applies it once, to the connections that it has when it learns of it.
//   - A rebalance ends when it is done, or when its upstream leaves the configuration.
//   - A withdrawal ends when its endpoint is offered again or has no connections left.
//
// # Shared and local records
//
// A command writes shared records if the edge shares drains, and local ones otherwise or with --local. Such a local record is pinned: it holds whatever
// other edges write later. Other local records are copies of shared ones, with their stamps. They keep an intent in force after the sharing has ended.
//
// # Compatibility
//
// Other versions of mqedge read the shared records and [Handover]. Their kinds, keys and values may only be extended.
package intent
