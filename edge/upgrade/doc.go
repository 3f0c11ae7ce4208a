// Package upgrade starts the new process of an upgrade, and passes the old process's listening sockets and state to it. The old process
// calls [Start] and gets a [Successor]. The new process sees the old process as its [Predecessor].
//
// After stdin, stdout and stderr, the new process inherits a pipe with the state, a pipe for its response, and the sockets. Then:
//
//  1. The new process responds that it serves, or why it cannot. If anything fails up to here, the old process continues unchanged.
//  2. The old process hands its client connections over through a [Channel], which is among the inherited sockets; see package conns.
//  3. The old process releases what only one process can have, such as the gossip address, writes its latest state to the state pipe, and
//     closes the pipe. The new process waits for that close before it takes these things over.
//
// In a container, the new process is not a child of the old process. Package container then passes the same files over a Unix socket.
//
// The design follows cloudflare/tableflip. mqedge cannot use that library, because event loops own mqedge's sockets, reloads open and close
// sockets, state is passed as well, and a process can be upgraded while its predecessor is still draining.
package upgrade
