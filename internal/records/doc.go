// Package records stores the state that must outlast a reload, an upgrade or a restart, or that mqedge instances (members) share by
// gossip. Examples are health reports, session ticket keys, which member has which certificate, and operators' commands such as a drain.
//
// A process has one [Store], in which a [Record] is identified by its kind and its key. Gossip, the state file and the upgrade only
// transport records. The store alone decides which version of a record wins, and when a record ends.
//
// # Order
//
// Every write, including a deletion, gets a new stamp from a hybrid logical clock. The stamp is the writer's time, raised above every
// stamp that the writer has seen (but see Wrong clocks). Of two records with the same kind and key, the higher stamp wins. For example,
// member A drains a node, and member B receives that record and then enables the node. B's write wins everywhere, even if B's clock is a
// minute behind A's.
//
// Merging is commutative, associative and idempotent. So stores that have received the same records agree, in whatever order and however
// often the records arrived.
//
// # Wrong clocks
//
// The store refuses a record from another member if its stamp is more than a day ahead of the local time. A record that is
// restored, for example from the state file, is accepted with such a stamp, and the stamp is never lowered, because the local clock may be
// the clock that is wrong.
//
// Later writes ignore such a stamp, unless they replace that record. Otherwise a member whose clock was once a year ahead would stamp every
// later write a year ahead, and the other members would refuse all its writes.
//
// # Lifetime
//
// A record applies until [Record].Until, but the store keeps it until [Record].Remembered. A record is remembered at least as long as the
// record that it replaced. For example, an operator blocks a client for a day, and then shortens that to a minute. The new record is
// remembered all day, so the old record still loses if a member that was offline brings it back.
//
// The store refuses new records beyond limits such as [MaxRecords]. Deleted and ended records do not count towards these limits. Instead,
// if there are too many of them, the store forgets some early; see table.go.
//
// The package reads no clock and starts no goroutine: callers pass in the time.
package records
