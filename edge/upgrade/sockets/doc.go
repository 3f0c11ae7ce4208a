// Package sockets manages the listening sockets that a process inherits from systemd or from the previous process of an upgrade. Package
// edge asks a [Set] for the inherited socket of an address before it opens a new socket.
//
// The package also waits for configured addresses that a different process still holds, such as an mqedge that is shutting down; see
// [Awaited].
package sockets
