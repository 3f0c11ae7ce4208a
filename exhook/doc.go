// Package exhook is the load balancer for gRPC calls, and in particular for the calls of EMQX's ExHook. With ExHook, EMQX calls a gRPC
// server of the operator, for example to ask whether a client may log in. The code calls that server a provider, and the manual calls it a
// hook server.
//
// Package edge has one [Upstream] for each gRPC upstream in the configuration. The Upstream keeps a connection to each provider, and
// chooses a provider for each call separately. Three other packages do the rest: grpcrelay speaks HTTP/2, carrier connects grpcrelay to the
// sockets, and hook reads ExHook's messages.
//
// An ordinary gRPC call goes to the provider that the balancer's pool picks. The call is sent to a second provider only if the first
// provider has certainly not processed it. If [Settings.Hooks] is set, the Upstream also understands ExHook:
//
//   - An EMQX node asks for its list of hooks with OnProviderLoaded. That call goes to every provider, and EMQX gets the merged list in
//     time even if providers are slow or down. A provider that connects later gets the node's OnProviderLoaded before any other call of
//     that node. See load.go, repeatload.go and registration.go.
//   - OnProviderUnloaded is answered at once, because a stopping node accepts every password until it has the response. The providers get
//     the call afterwards. See unload.go.
//   - Every other call goes to one provider that has registered the call's hook. If no provider has registered the hook, EMQX gets a
//     neutral response at once. See pick.go.
//   - EMQX 5.9 changed ExHook from v2 to v3. A call is converted to the other version if no provider that speaks its version can take it.
//     See versions.go and substitutes.go.
//   - If no provider responds, EMQX gets the response that the operator has chosen with on_failure. See result.go.
//   - A call whose response EMQX ignores, such as client.connected, can be acknowledged at once and delivered later. Such a call is a
//     notification. See notifications.go and redelivery.go.
//
// # Where to start reading
//
// Upstream itself only connects its parts, which its struct lists. calls.go has the life of a call, and forwarded.go handles the end of
// each attempt. retry.go decides whether a call is sent again. connection.go has the life of the first connection to a provider, and
// additional.go opens more while that connection has no free stream.
//
// All parts run in one event loop, so they need no lock. A new call is sent at once if a provider can take it. The loop ends each turn with
// EndTurn in calls.go, which sends the queued calls that can be sent now. Work that may block runs in the goroutines of [Upstream.Run]:
// dialling, writing the state file, and logging.
//
// Requests contain passwords and payloads, so no part of a request is logged, not even the client id.
//
// # Overload
//
// Each provider has an automatic limit on its calls in flight (limit.go). The limit is off until most of the provider's authentications,
// authorizations and message.publish calls expire, that is, miss their deadlines. It then keeps the wait inside the provider below about
// 250 ms. It is lifted when it has held back no call for 5 s.
//
// Calls that exceed the automatic limit or the endpoint's max_connections wait in queues (priority.go). The queues are served in the order
// of this table. Each queue also has a guaranteed share of a provider's limit, so that a full queue cannot starve the queues below it
// (shares.go).
//
//	queue         calls                                                  guaranteed share
//	authorize     client.authorize                                       1/10
//	authenticate  client.authenticate                                    1/4, together with session and connect
//	session       the hooks between the authentication and the CONNACK   see authenticate
//	connect       client.connect                                         see authenticate
//	late_logins   the next call of a login in which a call has expired   none
//	publish       message.publish and message.ingress                    1/3
//	events        all other hooks                                        1/10
//	early_ack     notifications                                          1/10
//
// A login is the series of hook calls for one MQTT CONNECT. If one of them expires, the login has been refused, or its device is about to
// give up. So late_logins keeps its next call from taking capacity from logins that can still succeed.
//
// The order has one exception. A CONNACK waits for client.connect, session.created, client.connected and client.connack. If the providers
// register two or more of these, their timeouts could add up until an authenticated device gives up. The session queue then goes first.
//
// A slow authentication or authorization can also be sent to a second provider (hedge.go). That provider must have spare capacity, and its
// usual response time must be below two thirds of the time that the call has already waited. Without this rule, a hook that is slow at all
// providers would double their work.
//
// # Providers that fail
//
// A provider that hangs is ejected at its third timeout in a row. When the provider responds again, it is on trial: it gets one call at a
// time until ten calls have succeeded (trial.go).
//
// A provider that fails OnProviderLoaded is retried with exponential backoff up to 30 s (load.go). If no working provider has the same
// hooks, each node's OnProviderLoaded is retried roughly twice a second, because calls are waiting (connection.go). UNIMPLEMENTED counts as
// such a failure, and never as "this provider wants no hooks". A proxy responds with UNIMPLEMENTED while it has no route to the provider,
// and skipping that provider could let clients in without a password check.
package exhook
