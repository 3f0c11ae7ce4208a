// Package upgrade starts the process that replaces this one and passes sockets and state to it.
//
// The new process inherits, after the standard files: a pipe with the state, a pipe for its answer, and the sockets. It answers
// that it serves, or why it cannot. The old process closes the first pipe when it has released what only one process can have;
// the new one waits for that. If anything fails before the new process serves, the old one continues unchanged. A [Channel] among the
// sockets passes connections. In a container the new process is no child, and package container passes the same files to it.
//
// The package follows cloudflare/tableflip. That is not used itself because here event loops own the sockets, reloads open and
// close them, a state is passed as well, and a process can be upgraded while its predecessor still drains.
package upgrade
