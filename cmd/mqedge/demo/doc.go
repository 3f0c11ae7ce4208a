// Package demo implements `mqedge demo`, which shows mqedge at work without needing EMQX.
//
// Everything runs in one process, on loopback addresses. Three embedded brokers stand in for an EMQX cluster, and an edge with TLS stands
// in front of them. Simulated devices publish and subscribe through the edge. The brokers call two hook servers through the edge, as EMQX
// does. An agent announces the brokers and the hook servers by gossip.
//
// The demo plays a series of scenes: a reload under traffic, a broker that is killed and returns, a further broker that is announced and
// withdrawn, a hook server that is killed and returns, and a drain. To check each scene, the demo reads the state of the endpoints from the
// admin API, as a user would, and gets all other facts from the brokers, the devices and the hook servers. After the scenes it prints its
// verdict: a list of promises, and what was measured for each promise. If no duration was given, the demo then keeps serving, so that the
// user can experiment.
//
// The code calls the scenes the story, the time for experiments the playground, and the person who tries the demo a visitor. A visitor's
// own clients are not counted. Once a visitor has changed the edge, for example with a drain, the demo no longer checks the promises.
//
// The main parts are cluster (the brokers, with a count of their hook calls), providers (the hook servers), front (the edge), agent, fleet
// (the devices, with a ledger of their messages), and screen.
package demo
