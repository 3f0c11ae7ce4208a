// Package fakecluster stands in for an EMQX cluster in the demo and in tests. Its nodes share their sessions, and treat
// them as EMQX 5.8.9 does (emqx_channel.erl, emqx_session_mem.erl):
//
//   - A CONNECT is authenticated first. A refusal leaves an existing connection of the client as it is.
//   - A CONNECT without clean start takes the session over, whatever its expiry. The old connection gets DISCONNECT 0x8E in MQTT 5, and
//     whatever else arrives on it is ignored. The new connection gets all unacknowledged packets again.
//   - A takeover publishes the old will unless that has a delay. The end of a session publishes it in any case. Only a normal
//     DISCONNECT clears it. A delayed will is lost if the session ends with a WebSocket connection, or if DISCONNECT lowers
//     its expiry to 0.
//   - The latest CONNECT decides how long a session outlives its connection. For MQTT 3.1.1 without a clean session it is two hours.
//   - Topic aliases belong to a connection.
//
// A node can be of another [Version], have a [Fault], or be slow to log clients in.
//
// Every connection must begin with a PROXY header. Topic filters match only the identical topic. There are no retained messages and no
// keep-alive timeouts.
//
// The package knows nothing of mqedge.
package fakecluster
