// Package exhook balances gRPC calls over providers, each call separately, and handles the calls of EMQX's ExHook.
//
// An [Upstream] decides where each call of a grpcrelay group goes. It keeps one connection to each endpoint of a balancer
// pool.
//
// Any gRPC call goes to an endpoint that the pool picks. It goes to another if the first certainly has not processed it.
// If [Settings.Hooks] is set, in addition:
//
//   - OnProviderLoaded goes to every provider. One that connects later gets it before any other call of that EMQX node.
//     EMQX gets the merged response in time, even if providers are slow or down. See load.go and registration.go.
//   - OnProviderUnloaded is answered at once, and delivered to the providers afterwards. See unload.go.
//   - Every other hook goes to one provider that registered it. If none did, EMQX gets the neutral response at once. See
//     pick.go.
//   - Calls are converted between v2 and v3 if no provider of their own version can take them. See versions.go and substitutes.go.
//   - If no provider responds, EMQX gets the configured response. See result.go.
//   - Notifications may be acknowledged before they are delivered. See notifications.go and redelivery.go.
//   - A provider at which calls expire gets only those that it can answer soon. The others wait, by priority. See limit.go, priority.go
//     and shares.go.
//
// The upstream only connects its parts, which its struct lists. Read calls.go for the life of a call, forwarded.go for the end of each
// attempt, retry.go for how often a call is sent, and connection.go for the life of a connection to a provider.
//
// The parts run in one event loop, so they need no lock. Entry points only record what happened: the loop ends each turn with
// EndTurn in calls.go, which sends what can be sent. Whatever may block runs in goroutines of [Upstream.Run]: dialling, the state
// file and the log.
//
// Requests contain passwords and payloads. No part of them is logged, not even client ids.
package exhook
