// Package edge starts, reloads, drains and upgrades a process of mqedge. Besides the commands it is the only package that knows the configuration.
//
// A configuration becomes a generation. To prepare one may fail, and changes nothing that runs. To commit it cannot fail; components whose settings are the same
// continue, and connections stay open. See package component. The first start is a reload without a previous generation.
//
// A drain has these steps: report not ready, wait for load balancers to notice, stop accepting clients, close their connections over a time, and the rest at a
// deadline. Only then gRPC ends, at once, as EMQX needs its hooks until its last client is gone.
//
// A process may start while the previous one drains. It serves the addresses that are free and claims the others later.
//
// In an upgrade the next process starts with the sockets and the state of this one. Once it serves, this one drains.
package edge
