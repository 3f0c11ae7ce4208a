// Package edge runs one mqedge process: it starts the process, reloads its configuration, upgrades it and shuts it down. The commands
// `mqedge run` and `mqedge demo` use the package through [Edge].
//
// Apart from the commands, edge is the only package that knows the configuration. It creates the listeners, upstreams and other components,
// and gives each component only the options that the component needs.
//
// Start reading at edge.go. Then read residents.go for the components that live as long as the process, generation.go for the components
// that depend on the configuration, and lifecycle.go for the lock that guards changes.
//
// # Start and reload
//
// A configuration together with the components that serve it is called a generation. A reload first prepares a new generation. That step
// may fail, for example because a port is in use, and it changes nothing that is running. The reload then commits the generation, which
// cannot fail. Components whose settings are unchanged keep running, and connections stay open; package component has the rules. The first
// start is a reload without a previous generation.
//
// # Shutdown
//
// A graceful shutdown, which the code calls a drain, has these steps (shutdown.go):
//
//  1. Report that the process is not ready, and wait drain.delay so that load balancers notice.
//  2. Stop accepting clients.
//  3. Close the clients' connections over a period of time, and close the remaining connections at drain.deadline.
//  4. End all gRPC connections at once. They come last, because EMQX needs its hooks until its last client is gone.
//
// A process may start while the previous process is still draining. The new process then serves the addresses that are free, and claims the
// other addresses when they become free (awaited.go).
//
// # Upgrade
//
// In an upgrade, a new process starts with the listening sockets and the state of the old process. Once the new process serves, the old
// process hands its connections over, and drains any connections that cannot be handed over. upgrade.go has the old process's side, and
// handover.go has the new process's side.
package edge
