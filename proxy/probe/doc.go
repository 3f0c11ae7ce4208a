// Package probe checks whether an endpoint works. Its types implement [balancer.Prober]: nil means alive, a [balancer.Draining] means alive
// but to get no new connections, a [balancer.Inconclusive] means that this host could not probe, and any other error means failed and
// describes what was observed. A probe opens its own connections, with the dialler that clients use. When it returns, it has closed them
// and ended its goroutines. It respects the deadline of its context, reads a limited number of bytes, and may run concurrently. If the
// context is canceled, the result is [context.Canceled] and says nothing about the endpoint.
//
// What a probe costs the endpoint, and what it detects:
//
//   - [TCP]: an accepted socket for 50 ms, and at most an INFO tcp_closed in EMQX's log. EMQX 5.1 and older log an ERROR
//     recv_proxy_info_error if a connection to a PROXY listener closes before its header, so configure one there. It detects a dead process
//     and one that resets connections over its limits (EMQX 5.8.3 and later), but not one that hangs, nor whether the endpoint expects a
//     PROXY header.
//   - [Ping]: a connection that ends before EMQX has done any work for it, and an INFO protocol_error. Without a PROXY header, a second
//     one sends two bytes. It detects a node that hangs.
//   - [MQTT]: a whole connection of a client: CONNECT, CONNACK, PINGREQ, PINGRESP, DISCONNECT. So it costs as much as a client:
//     authentication, the registration of a client id in the cluster, and all ExHook calls about a client that connects and disconnects. It
//     subscribes and publishes nothing, and leaves at most an INFO in the log.
//   - [HTTP]: one GET request on its own connection.
//   - [EMQX]: one GET request, at first two, to EMQX's HTTP API without credentials. A node without availability_check logs a WARNING
//     unexpected_api_access for the first of them. Only this probe detects an evacuation while clients are still accepted, but it does not
//     test the MQTT listener.
//
// A [Client] is no prober. It stays connected, and publishes and receives for the delivery check.
//
// A failed probe may be followed by others, to find out whether PROXY protocol is on at one side only. They only use the opposite setting if
// the endpoint has rejected a connection, so that a slow endpoint logs no error about a missing header.
//
// Connections are closed with FIN after the other side has closed its side, because EMQX logs a reset as a WARNING socket_error. Only a
// connection whose CONNECT is not answered is reset.
package probe
