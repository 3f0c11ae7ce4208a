// Package announce tells the edges, through gossip, which endpoints this host has. It is the main job of an agent, the mqedge process that
// runs beside EMQX.
//
// An [Announcer] collects the endpoints that are listed in gossip.announce, and the endpoints of Docker containers with mqedge labels. If
// an endpoint has a health check, it is announced only after the check has succeeded once, so that no client is sent to a node that is
// still starting. A later failure only changes the announced health. The endpoint is withdrawn, which makes the edges move its clients,
// when it is removed from the file or its container ends. Start reading at announcer.go.
//
// The package is below discovery instead of edge, because an agent that only announces has nothing to balance.
package announce
