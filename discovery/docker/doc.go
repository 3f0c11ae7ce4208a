// Package docker finds endpoints among the Docker containers of this host, by reading labels such as mqedge.service=emqx. Package announce
// passes these endpoints on to the edges, and mqedge doctor uses the package to inspect the containers. Start reading at agent.go.
//
// An [Agent] sends only GET requests to the Docker Engine's HTTP API. It lists the containers, inspects each container that has a label
// mqedge.*, and follows the Engine's stream of events. In case an event was lost, it inspects all those containers again after each
// connection to the Engine, and every 30 seconds. While the Engine does not respond, the agent assumes that the containers are still
// running.
//
// A container's endpoints exist from the time when the container is first healthy (see [Phase]) until it receives a stop signal or ends. If
// the container is unhealthy or paused in between, its endpoints remain, and the agent reports an [Impairment]. If an EMQX container has no
// label for its port, the agent reads the port from the container's environment variables.
//
// The package needs only four HTTP requests, so it does not use Docker's official client, which would add thirty modules. Podman's
// compatible socket supports the same four requests.
//
// The package knows nothing of gossip, health checks or configuration files.
package docker
