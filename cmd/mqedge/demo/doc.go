// Package demo shows mqedge at work, in one process and on loopback: three embedded brokers in place of an EMQX
// cluster, the edge with TLS in front of them, devices that publish and subscribe through it, two hook servers that
// the brokers call through it as EMQX does, and an agent that announces both by gossip.
//
// It plays scenes and checks what happens: a reload under traffic, a broker that is killed and returns, another one
// that is announced and withdrawn, a hook server that is killed and returns, a drain. It gets the state of the
// endpoints from the admin address, as a user would, and the rest from the brokers, the devices and the hook servers.
// After this story it prints its verdict: a list of promises, and what was measured for each. Without a duration, it
// then keeps serving as a playground.
//
// A visitor is the person who tries the demo. A visitor's clients are not counted, and nothing is judged once a visitor
// has changed the edge.
//
// The parts: cluster (the brokers, with an account of their hook calls), providers (the hook servers), front (the
// edge), agent, fleet (the devices, with a ledger of their messages), and screen.
package demo
