// Package hooks has simple stand-ins for both ends of EMQX's ExHook protocol (emqx.exhook.v2), for the demo and for tests. A [Provider] is
// a hook server, and a [Node] makes the calls of an EMQX node. Both use google.golang.org/grpc.
//
// A provider registers client.authenticate, client.connected and message.publish, and accepts every client and message. It also checks a
// rule that a load balancer could break: a hook server must get a node's OnProviderLoaded call before any other call of that node. A node
// checks each response.
//
// The package knows nothing of mqedge.
package hooks
