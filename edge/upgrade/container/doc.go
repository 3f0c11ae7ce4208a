// Package container lets a process in a new container take over from the process in an old container. A normal upgrade starts a child
// process, but that cannot work in a container, which ends when its main process exits.
//
// The serving process has a [Registry], which listens on a Unix socket in the directory of the state file. A starting process connects to
// every socket in that directory. If a socket belongs to a process with the same [Identity], the starting process stays connected and waits
// for an upgrade. The starting process's side of that connection is a [Waiter], and the registry's side is a [Candidate]. They exchange
// these messages:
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
// From there on, the upgrade proceeds as in package upgrade. If the connection ends before an upgrade, the waiting process starts over: it
// serves, unless it finds a different serving process. A waiting process never begins an upgrade itself. Otherwise a restart policy would
// restart the replaced container, and the two containers would replace each other forever.
//
// The handover state contains TLS secrets and passwords. So the socket is a file, and not an abstract socket, which every process in the
// network namespace could reach. Each process also checks that its peer runs as the same user.
package container
