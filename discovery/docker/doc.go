// Package docker finds the endpoints that containers of this host have, by their labels.
//
// An [Agent] uses the Engine's HTTP API on its socket, only with GET requests. It lists the containers, inspects those that have a label
// mqedge.*, and follows the stream of events. After each connection, and every 30 seconds, it inspects all of them again, in case an event was
// lost. While the Engine does not answer, its containers are assumed to run on.
//
// A container has the endpoints of its labels from when it is first healthy (see [Phase]) until it receives a stop signal or ends. A bad
// state in between is only reported, as an [Impairment]. If the labels contain no port and the container is EMQX, the port is that of its
// environment variables.
//
// The package uses four requests of plain HTTP, for which the official client would add thirty modules. Podman's compatible socket has them
// too.
//
// The package knows nothing of gossip, health checks and configuration files.
package docker
