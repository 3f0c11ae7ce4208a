// Package gossip lets mqedge processes tell each other which endpoints exist, without a central server. It also carries the records that
// edges share, such as drains. Package announce sends endpoints through it, and package gossipsource receives them. It uses
// hashicorp/memberlist to track the members and to send messages. Start reading at node.go.
//
// In this package, a node is a member of the gossip cluster, which is an edge or an agent. It is not an EMQX node.
//
// # Announcements
//
// A [Node] announces a set of endpoints ([Node.Announce]), and receives the sets of all other nodes. Only the announcing node changes its
// set. Each change raises the set's sequence number, and receivers keep the version with the highest number.
//
// A change normally travels as a delta in one UDP packet, which other nodes relay. If the delta does not fit into a packet, only the new
// sequence number is sent, and each node that lacks this version requests the set from a member over TCP.
//
// Packets can be lost, so memberlist also makes pairs of nodes exchange their state regularly. An exchange contains all sets while they are
// small, and otherwise only their sequence numbers. Either way, a node finds out what it has missed.
//
// # Endpoints
//
// An endpoint of a service is identified by its address, and is in one of three states:
//
//   - It is present while at least one live member announces it.
//   - It is suspected when all members that announced it are dead, unreachable or stopped ([Node.Stop]). The endpoint may still work,
//     for example if only the agent has crashed or is restarting, so it stays in the pool.
//   - It has left when all members that announced it have withdrawn it or have left the cluster ([Node.Leave]). It is then no longer in
//     the pool, but is still listed for a minute.
//
// A suspected endpoint is removed when the edge's own connections confirm that it fails ([Node.Failed]), or when [Options].SuspectLimit has
// passed without a call of [Node.Works]. It is removed only while the service has another endpoint that is present, so losing contact with
// the agents never empties a pool. The failed endpoint of a stopped member is always removed, and so is one that was down or
// draining at the stop.
//
// If several members announce the same endpoint with different health, draining takes precedence over up, and up over down. The endpoint's
// weight, tags and facts come from the live member that reports the winning health. If several members report that health, the member with
// the smallest name is used.
//
// Changes are published to the watchers in batches. An endpoint that appears and disappears several times within a minute is held back
// until it has been present for a while, unless the service has no other endpoint. A withdrawal is never held back.
//
// # Records
//
// A node carries the shared records of a store that belongs to the caller ([Options].Records). It broadcasts each new version that enters
// the store, and merges the versions that it receives into the store. The regular exchanges contain all shared records, so they repair lost
// broadcasts, and tell other nodes when a record's lifetime has been prolonged.
//
// # Direct messages
//
// [Node.Send] passes a payload to a single member. Use it for data that is too large or too short-lived for a record, or that the other
// members must not get.
//
// # Parts of a node
//
// The catalog holds the members and their sets. Node runs the goroutines, and passes method calls and memberlist's callbacks to these
// parts:
//
//   - The publisher changes the node's own set. The spreader stores and relays the sets of other nodes, and the fetcher requests missing
//     sets.
//   - The views compute the endpoints of each service from the catalog, and notify the watchers. The schedule says when they do so.
//   - The membership records which members join and leave. The joiner contacts the addresses that should be members but are not.
//   - The replica stores and relays shared records, as the spreader does for sets.
//   - The outbox and the inbox queue messages, because memberlist's callbacks must not block.
//   - The snapshots and the stateFile preserve the catalog and the records across a restart.
//
// # Trust
//
// A node trusts every member that has the gossip key. Even so, it limits the size of every message and validates the content. It refuses,
// counts and logs addresses that no endpoint can have, such as multicast addresses, and addresses outside [Options].Allow.
//
// The package knows nothing of configuration files, pools or health checks.
package gossip
