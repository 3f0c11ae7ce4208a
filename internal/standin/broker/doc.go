// Package broker is an MQTT broker that stands in for EMQX in the demo and in tests. [Start] runs a single node, and [Cluster.Start] runs
// one of several nodes that share their sessions and messages. A node can imitate a different [Version] of EMQX, have a [Fault], or be slow
// to log clients in.
//
// # Connections
//
// Each connection takes the same steps: accept, PROXY header (if required), TLS (if configured), upgrade (on the WebSocket port), MQTT.
// PROXY headers are handled as strictly as by EMQX, so a proxy that works with this broker works with EMQX:
//
//   - With [Options.ProxyProtocol] every connection needs a header, v1 or v2, whole or in pieces. Without one it is closed after 3 s, or
//     as soon as a line feed arrives. LOCAL without an address block, UNSPEC, UNIX and datagram headers, malformed TLVs and
//     control characters in names are refused.
//   - Without that option a header is garbage to the MQTT parser.
//
// A CONNECT that cannot be parsed gets CONNACK 0x95 in MQTT 5, and only a close in older versions.
//
// # Sessions
//
// Nodes treat sessions as EMQX 5.8.9 does (emqx_channel.erl, emqx_session_mem.erl):
//
//   - A CONNECT is authenticated first. A refusal leaves an existing connection of the client as it is.
//   - A CONNECT without clean start takes the session over, whatever its expiry. The old connection gets DISCONNECT 0x8E in MQTT 5, and
//     whatever else arrives on it is ignored. The new connection gets all unacknowledged packets again.
//   - A takeover publishes the old will unless that has a delay. The end of a session publishes it in any case. Only a normal
//     DISCONNECT clears it. A delayed will is lost if the session ends with a WebSocket connection, or if DISCONNECT lowers
//     its expiry to 0.
//   - The latest CONNECT decides how long a session outlives its connection. Before MQTT 5, a persistent session lasts for
//     [Options.SessionExpiry].
//   - CONNACK has Session Present even in MQTT 3.1, which does not define it.
//   - Topic aliases belong to a connection.
//   - A connection is closed after one and a half times its keepalive without a packet.
//   - Sessions are in memory, on the node of their latest connection. They are lost when that node is closed.
//
// # Messages
//
// Every client may publish and subscribe to every topic, with each QoS, with wildcards and with retained messages. There are no
// subscription identifiers or message expiry, and QoS is the only option of a subscription that has an effect.
//
// The members of a shared subscription get its messages in turn, also while they are offline. When a member's session ends, the others get
// its unfinished messages, except those with QoS 0 and those that were already sent with QoS 2.
//
// The package knows nothing of mqedge.
package broker
