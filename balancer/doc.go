// Package balancer holds the endpoints of an upstream, tracks their health and picks one for each connection.
//
// [Pool.Update] gives a [Pool] its whole set of endpoints. [Pool.Pick] returns a [Lease], the right to one connection to one endpoint.
// The caller reports the outcome of the connection with [Lease.Established], [Lease.Answered] and [Lease.Done]. With a [Prober] of the
// caller, [Pool.Verify] probes endpoints that connections fail at, [Pool.Check] probes all of them at an interval, and [Pool.Reach] finds a
// first one that works. Nothing else in the package starts a goroutine or sets a timer, and nothing in it opens a connection.
//
// Pick tries, in this order:
//
//  1. the primary endpoints, by the pool's policy;
//  2. the backup endpoints, if no primary is available;
//  3. the same again, ignoring slow start;
//  4. all of that again, ignoring backoff and silence;
//  5. the unhealthy endpoints, if there are no others: if all endpoints look dead, a wrong diagnosis must not become an outage.
//
// An endpoint is available unless it is drained manually, has its MaxConnections, is one that the caller avoids, is unhealthy, is in backoff
// while the client retries, is silent, or is at the limit of its slow start. The first three also hold in step 5.
//
// [Pool.Exclude] keeps endpoints out of all five steps, for as long as its [Firmness] says.
//
// # Hash
//
// [Hash] is weighted rendezvous hashing of [PickInfo].Key over the available endpoints. Every edge makes the same choice, without a table
// or coordination. An endpoint with more than BalanceFactor times its fair share of the connections is skipped, unless all are.
// With [Options].Strict, and with [First], neither load, slow start, backoff nor silence makes Pick skip an endpoint.
//
// # Passive health
//
// MaxFails failures within FailTimeout eject an endpoint, as in nginx. A success does not erase earlier failures; they expire. The only
// endpoint of a pool is never ejected, and at most MaxEjected percent are ejected for refusing connections.
//
// Whether something counts as a failure depends on who may have caused it:
//
//   - A connection that cannot be established counts ([ConnectFailed]).
//   - If an endpoint does not serve a client and another endpoint then accepts it, that counts ([Lease.RefusedTo]), but only once for each
//     client and until the endpoint serves another client: EMQX also refuses a client for what it did on that node. Verify probes
//     the endpoint as well.
//   - If no other endpoint accepted the client, or none was tried, the cause is unknown ([Unserved]). Verify then probes the endpoint, and
//     ejects it if two probes in a row fail.
//
// [Pool.Revisit] probes an endpoint that cannot be reached but is not ejected, only so that its [Contact] stays true.
//
// Verify also probes each ejected endpoint once per FailTimeout. The first success restores it. If it was ejected for refusing clients,
// which a probe may not detect, a single further refusal ejects it again. With [Options].Trials such an endpoint is only restored by the caller's
// own test.
//
// # Backoff
//
// After one failure an endpoint is in backoff for a second, or until it works: a client that failed at another endpoint is sent there only
// if there is no alternative. This helps when several endpoints have died and none is ejected yet. They have the fewest connections, and
// clients would use up their tries on them. First attempts ignore the backoff, so a dead endpoint soon reaches MaxFails. Without passive
// health there is no backoff.
//
// # Refused logins
//
// An endpoint that refuses every login gains no connections, so a policy that counts them would give it all clients. A refusal
// ([Lease.LoginRefused]) therefore makes it lose a turn. While others accept clients and it does not, each costs twice as many turns as the
// one before, up to a limit. This is not a failure, because the passwords may be wrong. A login that hangs ([Lease.LoginOverdue]) costs
// turns in the same way. An outage clears the lost turns, unless it was only an ejection for logins, during which no probe failed.
//
// # Probation
//
// An endpoint that goes down again within five minutes of its return is on probation until it has stayed up for that long. [LeastConn] and
// [RandomTwo] then use it last, but before backups, instead of refilling it. That holds only for primary endpoints, and only while those on
// probation are a minority of the ones in service. It can still get the turns that others lose, and a few of the clients that cannot be
// retried. Draining it ends its probation.
//
// # Silence
//
// The address of a deleted pod answers nothing, not even with a reset. A [Search] leaves such an endpoint after a fraction of a second if
// another one is likely to accept; [Watch] has the conditions. The endpoint is then silent: it has the fewest connections, but no policy picks
// it while there is an alternative. The silence ends with a connection, with a successful probe of Verify, or after a few seconds. It is no
// failure, so it takes the probes to eject the endpoint.
//
// # Active health
//
// An endpoint is down after Fall failed probes of Check in a row, and up again after Rise successful ones. An endpoint that answers
// [Draining] gets no new connections until a probe succeeds. This is independent of a manual drain. Ejection and the check are independent
// too, except that after Rise successes Verify immediately probes an endpoint that was ejected because it could not be reached.
//
// # Health reports of other edges
//
// [Pool.HealthReports] returns what this edge can report to others. With [Pool.Corroborate] a report from others takes effect: a report alone
// ejects no endpoint, but then one failed probe is enough.
//
// # Slow start
//
// An endpoint that appears while others serve, or returns, gets a limited number of connections per second for a while.
//
// Pick only reads an immutable snapshot behind an atomic pointer, and atomic counters of the endpoints. So it takes no lock and allocates
// nothing. Update, Configure, SetDrains and Exclude build a new snapshot under a lock.
package balancer
