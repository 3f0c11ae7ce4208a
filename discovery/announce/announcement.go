package announce

import (
	"cmp"
	"fmt"
	"time"

	"github.com/mqedge/mqedge/discovery/docker"
	"github.com/mqedge/mqedge/discovery/gossip"
)

// Keys of the facts of an announcement.
const (
	FactSendProxy = "send_proxy" // the PROXY header that the endpoint expects: off, v1, v2 or [AnyProxy]; absent if unknown
	FactContainer = "container"  // the name of the endpoint's container
	FactName      = "name"       // the name of the endpoint; without it that of its container is used
	FactNode      = "node"       // the node of an endpoint from the file
	factEMQXName  = "emqx_name"  // see [docker.Container].EMQXName
)

// AnyProxy is the value of [FactSendProxy] for an endpoint that accepts a PROXY header of either version.
const AnyProxy = "on"

// nameOf returns the name of an announced endpoint, or "".
func nameOf(facts map[string]string) string { return cmp.Or(facts[FactName], facts[FactContainer]) }

// nodeOf returns the node of an announced endpoint, or "". That of a container is CONTAINER@HOST, because containers on different hosts may
// have the same name. The edge derives it, so it does not depend on the version of the agent.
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
	Addr               string // the address to check, in the form of the endpoint's; "" = the endpoint itself
	Path               string // for http and emqx
	Username, Password string // for mqtt
	Authorization      string // for http and emqx

	Interval, Timeout time.Duration
	Rise, Fall        int // successes and failures in a row that change the health
}

// Config is what an [Announcer] announces, and through which node.
type Config struct {
	Node      *gossip.Node
	Endpoints []Endpoint    // of the configuration file
	Docker    *docker.Agent // finds containers; nil = none
	Defaults  Endpoint      // used for containers if their labels do not override it
}

// Validate returns an error for the first endpoint that the node would refuse, with its configuration key.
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
