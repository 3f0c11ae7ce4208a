// Package records is the store of everything that must outlast a reload, an upgrade or a restart, or that edges share: the commands of
// operators, health reports, ticket keys, and who has which certificate. A process has one [Store]. Gossip, the state file and the upgrade only carry its
// records.
//
// # Order
//
// Every write, including a deletion, gets a new stamp from a hybrid logical clock: the writer's time, but always later than every stamp that
// the writer has seen. Of two records with the same kind and key, the one with the higher stamp wins. Merging is commutative, associative
// and idempotent, so stores that have received the same records agree, in whatever order the records arrived.
//
// A stamp of another member is refused if it is more than a day ahead of the time. A restored one is not, and is never lowered.
// Writes then follow it only if they override its record, so that a clock that was once wrong does not make other members refuse all others.
//
// # Lifetime
//
// A record applies until [Record].Until. It is kept until [Record].Remembered, which is never earlier than that of a record that it
// replaced. So a ban of a minute that replaces a ban of a day still defeats the longer ban when a member brings that back an hour later.
//
// A record that is deleted or has ended counts against no limit, so it never makes the store refuse another. The store remembers 16,384
// such records that are shared, and as many local ones. Beyond that it forgets those whose time is nearest, of the kind that has the most.
//
// The package reads no clock and starts no goroutine.
package records
