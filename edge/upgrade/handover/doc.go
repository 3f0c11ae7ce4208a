// Package handover defines the format of the state that an upgrade passes to the new process: one JSON document and a list of sockets.
//
// The package does not know what the document contains. Each component stores its value at its own path, such as
// ["upstreams", "emqx", "standings"], and the same component of the new process reads it there. One of the two processes may run the
// previous release. So a released path must keep its meaning, and a reader ignores the paths that it does not know.
package handover
