// Package probe tests whether an endpoint works, by opening a connection to it. The health checks of edges and agents use these probes.
// [New] returns the prober for a configured type of check, so start reading at new.go.
//
// Each prober implements [balancer.Prober], and returns one of these results:
//
//   - nil means that the endpoint is alive.
//   - A [balancer.Draining] means that the endpoint is alive, but should get no new connections, as during an EMQX evacuation.
//   - A [balancer.Inconclusive] means that this host could not probe, for example because it has no source port left.
//   - [context.Canceled] means that the context was canceled, and says nothing about the endpoint.
//   - Any other error means that the endpoint has failed, and describes what the probe observed.
//
// A probe opens its own connections, with the dialler that clients use. By the time it returns, it has closed those connections and ended
// its goroutines. It respects the deadline of its context, and reads only a limited number of bytes. Probes may run concurrently.
//
// # What each probe detects, and what it costs the endpoint
//
//   - [TCP] keeps a connection open for 50 ms. It detects a dead process, and a node that resets connections because it is over its limits
//     (EMQX 5.8.3 and later). It detects neither a hung node nor a disagreement about the PROXY header. EMQX logs at most an INFO
//     tcp_closed. However, EMQX 5.1 and older log an ERROR recv_proxy_info_error if a listener expects a PROXY header and the connection
//     closes without it, so make the dialler send the header to such a listener.
//   - [Ping] detects a hung node. Its connection ends before EMQX has done any work for it, and EMQX logs an INFO protocol_error. If the
//     dialler sends no PROXY header, Ping also opens a second connection, which sends two bytes.
//   - [MQTT] behaves like a client: it sends CONNECT, PINGREQ and DISCONNECT, and waits for CONNACK and PINGRESP. So it costs as much as a
//     client, including authentication, the registration of a client id in the cluster, and the ExHook calls for a connect and a
//     disconnect. It neither subscribes nor publishes, and leaves at most an INFO line in EMQX's log.
//   - [HTTP] sends one GET request on a connection of its own.
//   - [EMQX] sends one GET request to EMQX's HTTP API, which needs no credentials. The first probe may send two requests, and a node
//     without availability_check logs a WARNING unexpected_api_access for the first request. Only this probe detects an evacuation while
//     the node still accepts clients, but it does not test the MQTT listener.
//   - [GRPC] calls the standard health service, grpc.health.v1.
//
// A [Client] is not a prober. It is an MQTT client that stays connected, and publishes and receives the messages of the delivery check.
//
// # PROXY protocol mismatches
//
// After a failure, a probe may open further connections to find out whether only one side has the PROXY protocol turned on; see
// mismatch.go.
//
// # Closing connections
//
// A probe closes its connection with FIN, after the endpoint has closed its side, because EMQX logs a reset as a WARNING socket_error. A
// probe resets a connection only if its CONNECT has not been answered.
package probe
