// Package reconnect finds MQTT client ids that reconnect unusually often, and says whether several devices share such an id. Two devices
// with the same id displace each other forever, because a broker closes the old connection whenever the id logs in again.
//
// Package proxy tells the [Tracker] about a connection only when the connection ends. So the setup of a connection costs nothing here, an
// open connection stores nothing, and moving a connected client to another node does not count. The start and end times of two connections
// still show whether the second connection has displaced the first.
//
// The tracker has two stages, both of a fixed size. The first stage has only a small counter for each hash of a client id, so that it can
// hold all ids of a reconnect storm. When a counter is full, the client id gets a [Record] of its latest connections in the second stage.
// Nothing runs in the background: old counters and records are ignored when they are read, and are replaced when their space is needed.
//
// A device that makes up a new client id for each connection would never fill a counter. The tracker finds such a device by its address, in
// two further stages of the same kind.
package reconnect
