package configs

import (
	"net/netip"
	"time"
)

// DNS finds endpoints by resolving a name.
type DNS struct {
	Name     string        `yaml:"name" kind:"host"`         // "": none
	Port     int           `yaml:"port" min:"0" max:"65535"` // of the endpoints; required with a
	Type     string        `yaml:"type" default:"a" one_of:"a srv"`
	Interval time.Duration `yaml:"interval" default:"10s" min:"1s"`
	Resolver string        `yaml:"resolver" kind:"resolver"` // "": the system's
}

// Gossip makes this process a member of a cluster of edges and agents.
type Gossip struct {
	Name      string         `yaml:"name" kind:"member"` // "": the host name
	Bind      string         `yaml:"bind" default:"0.0.0.0:7946" kind:"bind_ip"`
	Advertise string         `yaml:"advertise" kind:"advertise"` // "": bind, or the address on the way to the others
	Join      []string       `yaml:"join" kind:"address"`
	KeyFile   string         `yaml:"key_file" kind:"file"` // "": none, on loopback
	Label     string         `yaml:"label" default:"mqedge"`
	Allow     []netip.Prefix `yaml:"allow" restricts:"yes"`                                                                               // empty: all
	StateFile string         `yaml:"state_file" kind:"file"`                                                                              // "": none
	Share     []string       `yaml:"share" default:"[drains, health, tickets, certificates]" one_of:"drains health tickets certificates"` // what edges share beside endpoints
	Announce  []Announcement `yaml:"announce" nullable:"true"`
	Docker    *Docker        `yaml:"docker"` // nil: containers are not looked at
}

// Announcement is an endpoint of this host that edges may use.
type Announcement struct {
	Service   string            `yaml:"service" kind:"service" required:"write the service name that the edges use in upstreams.NAME.gossip"`
	Address   string            `yaml:"address" kind:"announced" required:"write :PORT, or IP:PORT"`
	Name      string            `yaml:"name" kind:"endpoint"` // "": none
	Node      string            `yaml:"node" kind:"endpoint"` // "": the endpoint is its own node
	Weight    int               `yaml:"weight" default:"1" min:"1" max:"65535"`
	Tags      map[string]string `yaml:"tags"`
	SendProxy string            `yaml:"send_proxy" one_of:"- off v1 v2"` // "": not known
	Check     Active            `yaml:"check"`
}

// Docker announces endpoints of containers, by their labels.
type Docker struct {
	Socket string `yaml:"socket" default:"/var/run/docker.sock" kind:"engine"`
	Host   string `yaml:"host" kind:"ip"` // "": the address that others reach this host at
}
