// Package handover is the format of the state that an upgrade passes to the next process: one JSON document and a list of sockets.
//
// The package does not know what the document contains. Each component puts its own value at its own path, and the same
// component of the next process gets it from there. Older and newer versions read the document too, so a released path keeps
// its meaning, and a reader ignores the paths that it does not know.
package handover
