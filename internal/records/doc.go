// Package records stores the state that must outlast a reload, an upgrade or a restart, or that edges share with each other. Examples are
// the commands of operators, such as a drain, health reports, session ticket keys, and which edge has which certificate.
//
// A process has one [Store], in which a [Record] is identified by its kind and its key. Gossip, the state file and the upgrade only
// transport records. The store alone decides which version of a record wins, and when a record ends.
//
// # Order
//
// Every write, including a deletion, gets a new stamp from a hybrid logical clock. The stamp is the writer's time, but is always later than
// every stamp that the writer has seen. Of two records with the same kind and key, the record with the higher stamp wins. For example, edge
// A drains a node, and edge B receives that record and then enables the node. B's write wins on every edge, even if B's clock is a minute
// behind A's.
//
// Merging is commutative, associative and idempotent. So stores that have received the same records agree, in whatever order and however
// often the records arrived.
//
// # Wrong clocks
//
// The store refuses a record from a different gossip member if its stamp is more than a day ahead of the local time. A record that is
// restored, for example from the state file, is accepted with such a stamp, and the stamp is never lowered, because the local clock may be
// the clock that is wrong.
//
// Only a write that replaces that restored record gets a stamp beyond it. All other writes keep using the current time. Otherwise a host
// whose clock was once a year ahead would stamp every later write a year ahead, and the other members would refuse all its writes.
//
// # Lifetime
//
// A record applies until [Record].Until, but the store keeps it until [Record].Remembered. A record is remembered at least as long as the
// record that it replaced. For example, a block of a minute that replaces a block of a day is remembered for the whole day. If a member
// that was offline brings the longer block back an hour later, the longer block still loses.
//
// A record that was deleted or has ended counts against no limit, so it never makes the store refuse a new record. The store remembers up
// to 16,384 such records that are shared, and as many that are local. Beyond that, the store takes the kind that has the most ended
// records, and forgets the records of that kind that were due to be forgotten first.
//
// The package reads no clock and starts no goroutine: callers pass in the time.
package records
