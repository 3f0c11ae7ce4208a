// Package gossipsource connects an upstream to gossip. Its [Source] reports the endpoints that gossip members announce for the upstream's
// service, such as "emqx".
//
// Information also flows the other way. When an agent becomes unreachable, gossip cannot tell whether the agent's EMQX node has died too.
// So the Source tells gossip whether the pool's connections to such an endpoint succeed, and gossip keeps or removes the endpoint
// accordingly.
//
// The Source also reports a problem if several hosts announce the same node name at the same time, as cloned hosts do.
package gossipsource
