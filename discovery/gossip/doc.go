// Package gossip tells edges and agents which endpoints exist, without a central server. It uses hashicorp/memberlist for membership and
// for sending messages.
//
// # Announcements
//
// A [Node] announces a set of endpoints ([Node.Announce]) and receives the sets of all other nodes. A set belongs to the node that announced
// it and has a sequence number; receivers keep the newest. A change is sent as a delta in one packet, which nodes relay. If it does not fit,
// only its sequence number is sent, and nodes that lack the set request it from a member over a stream. memberlist's regular exchanges
// contain all sets while these are small, and otherwise their sequence numbers. So lost messages are noticed and repeated.
//
// # Endpoints
//
// An endpoint of a service is identified by its address. It is
//
//   - present while a live member announces it;
//   - suspected when all members that announced it are dead or unreachable. It may still work, and stays in the pool;
//   - left, for a minute, when all that announced it withdrew it or left. It is not in the pool any more.
//
// A suspected endpoint is removed when the data path confirms that it fails ([Node.Failed]) or when [Options].SuspectLimit has passed without
// [Node.Works], but only while the service has an endpoint that is present. So silence never empties a pool.
//
// If several members announce an endpoint and report different health, the first of these counts: draining, up, down. Weight, tags and facts
// are those of the live announcer that reports this health; of several, the one with the smallest name.
//
// Changes are published in batches. An endpoint that appears and disappears several times within a minute is held back until it has been
// present for a while, unless there is no other. A withdrawal always takes effect at once.
//
// # Records
//
// A node carries the shared records of a store that it does not own ([Options].Records). It broadcasts each new version in the store, and
// merges what it receives. The regular exchanges contain all shared records, so they repair lost broadcasts and spread prolonged times.
//
// # Direct messages
//
// [Node.Send] passes a payload to one member, for data that is too large or too short-lived for a record, or that other members must not get.
//
// # Parts of a node
//
// The catalog holds the members and their sets. Node runs the goroutines, and passes calls and memberlist's callbacks to these parts:
//
//   - The publisher changes the node's own set. The spreader stores and relays those of others, and the fetcher requests missing ones.
//   - The views turn the catalog into the endpoints of each service when the schedule says so, and notify the watchers.
//   - The membership records who comes and goes, and the joiner contacts those who should be members.
//   - The replica does for records what the spreader does for sets.
//   - The outbox and the inbox queue messages, because memberlist's callbacks must not block.
//   - The snapshots and the stateFile carry the catalog and the records over a restart.
//
// # Trust
//
// A member that has the key is trusted. But every message is limited in size and checked. Addresses that no endpoint can have, or that are
// outside [Options].Allow, are refused, counted and logged.
//
// The package knows nothing of configuration files, pools and health checks.
package gossip
