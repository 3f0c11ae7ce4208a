// Package container finds the successor of a process that cannot start one, because its container ends with it.
//
// A process that serves has a [Registry], which listens on a Unix socket beside its state file. A process that starts asks all sockets in
// that directory. If one belongs to a process with the same [Identity], it stays connected as a [Waiter], which the registry knows as a
// [Candidate]:
//
//	serving process                          starting process
//	                                         hello: version, network namespace, state file, addresses
//	wait, or the end of the connection
//	… until an upgrade begins
//	measure
//	                                         capacity: the limits on memory and open files
//	files, start: what a child would inherit
//	exit, only if the upgrade fails
//
// The handover itself is that of package upgrade. If the connection ends before it, the waiter starts over, and serves unless it finds
// another process. A process never takes over by its own decision, because a restart policy would then make two containers replace each
// other for ever.
//
// The handover contains TLS secrets and passwords. So the socket is a file, and not an abstract socket, which the whole network namespace
// could reach. Both ends also check that the other one has the same user.
package container
