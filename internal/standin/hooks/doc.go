// Package hooks implements both ends of EMQX's ExHook (emqx.exhook.v2) in a simple form: a [Provider] is a hook
// server, and a [Node] makes the calls of an EMQX node. Both use google.golang.org/grpc.
//
// A provider registers client.authenticate, client.connected and message.publish, and accepts every client and
// message. It checks the rule that a load balancer could break: a node's OnProviderLoaded comes before any other call
// of that node. A node checks each answer.
//
// The package knows nothing of mqedge.
package hooks
