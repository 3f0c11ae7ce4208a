package announce

import (
	"cmp"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// Keys of an announcement's facts, which are key/value properties of the endpoint.
const (
	FactSendProxy = "send_proxy" // The PROXY header that the endpoint expects: off, v1, v2 or [AnyProxy]. Absent if unknown.
	FactContainer = "container"  // The name of the endpoint's container.
	FactName      = "name"       // The endpoint's name. It defaults to the container's name.
	FactNode      = "node"       // The EMQX node of an endpoint from the configuration file.
	factEMQXName  = "emqx_name"  // See [docker.Container].EMQXName.
)

// AnyProxy is the value of [FactSendProxy] for an endpoint that accepts a PROXY header of either version.
const AnyProxy = "on"

// nameOf returns the name of an announced endpoint, or "".
func nameOf(facts map[string]string) string { return cmp.Or(facts[FactName], facts[FactContainer]) }

// nodeOf returns the EMQX node of an announced endpoint, or "". For a container it is CONTAINER@HOST, because containers on different hosts
// may have the same name. The edge derives it, so it does not depend on the version of the agent.
func nodeOf(e gossip.Endpoint) string {
	if container := e.Facts[FactContainer]; container != "" {
		return container + "@" + e.Host
	}
	return e.Facts[FactNode]
}

// Endpoint is an endpoint of this host: its announcement, and how to check it. Its Health is ignored, because the check determines it.
type Endpoint struct {
	gossip.Announcement
	Check Check
}

// Check is how to check whether an endpoint works.
type Check struct {
	Type               string // none, tcp, mqtt, http, grpc or emqx
	Addr               string // The address to check, formatted like the endpoint's. Empty means the endpoint itself.
	Path               string // for http and emqx
	Username, Password string // for mqtt
	Authorization      string // for http and emqx

	Interval, Timeout time.Duration
	Rise, Fall        int // successes and failures in a row that change the health
}

// Config is what an [Announcer] announces.
type Config struct {
	Node      *gossip.Node  // This process's gossip member, which sends the announcements.
	Endpoints []Endpoint    // The endpoints in the configuration file.
	Docker    *docker.Agent // Finds containers. Nil if Docker discovery is off.
	Defaults  Endpoint      // Used for containers where their labels set nothing.
}

// Validate returns an error for the first endpoint that gossip would refuse, with its configuration key.
func (c Config) Validate() error {
	if err := gossip.CheckAnnouncementCount(len(c.Endpoints)); err != nil {
		return fmt.Errorf("gossip.announce: %w", err)
	}
	for i, a := range c.Endpoints {
		if err := c.Node.Accepts(a.Announcement); err != nil {
			return fmt.Errorf("gossip.announce[%d]: %w", i, err)
		}
	}
	return nil
}
