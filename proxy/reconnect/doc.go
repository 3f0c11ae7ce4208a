// Package reconnect finds MQTT client ids that reconnect unusually often, and says whether several devices share such an id.
//
// A [Tracker] is told about connections when they end. So the setup of a connection costs nothing, an open connection stores nothing,
// and a live move is no event at all. The start and end times of two connections still show whether one has displaced the other.
//
// The tracker has two stages, both of a fixed size. The first has only a small counter for each hash of a client id, so that it can hold
// the ids of a reconnect storm. A client id whose counter is full gets a record in the second stage, which has its latest connections.
// Nothing runs in the background: old counters and records are ignored when they are read, and replaced when their place is needed.
//
// A device that makes up a client id for each connection is found by its address, in two further stages of the same kind.
package reconnect
