package configs

import (
	"net/netip"
	"time"
)

// config.go explains the struct tags.

// DNS finds endpoints by resolving a name.
type DNS struct {
	Name     string        `yaml:"name" kind:"host"`         // "" turns DNS discovery off.
	Port     int           `yaml:"port" min:"0" max:"65535"` // The endpoints' port. Type "a" (A and AAAA records) requires it.
	Type     string        `yaml:"type" default:"a" one_of:"a srv"`
	Interval time.Duration `yaml:"interval" default:"10s" min:"1s"`
	Resolver string        `yaml:"resolver" kind:"resolver"` // If "", the system's resolver is used.
}

// Gossip makes this process a member of a cluster of edges, which accept clients, and agents, which announce their host's EMQX nodes.
type Gossip struct {
	Name string `yaml:"name" kind:"member"` // If "", the host name is used.
	Bind string `yaml:"bind" default:"0.0.0.0:7946" kind:"bind_ip"`

	// If Advertise is "", Bind is advertised. If Bind is a wildcard, that is the local address from which this host reaches other members.
	Advertise string `yaml:"advertise" kind:"advertise"`

	Join      []string       `yaml:"join" kind:"address"`
	KeyFile   string         `yaml:"key_file" kind:"file"` // It is required, even on loopback.
	Label     string         `yaml:"label" default:"mqedge"`
	Allow     []netip.Prefix `yaml:"allow" restricts:"yes"`  // If empty, members may have any address.
	StateFile string         `yaml:"state_file" kind:"file"` // If "", the file is in the state directory.

	// Share lists what edges share besides endpoints.
	Share []string `yaml:"share" default:"[drains, health, tickets, certificates]" one_of:"drains health tickets certificates"`

	Announce []Announcement `yaml:"announce" nullable:"true"`
	Docker   *Docker        `yaml:"docker"` // If nil, no containers are announced.
}

// Announcement is an endpoint of this host that edges may use.
type Announcement struct {
	Service   string            `yaml:"service" kind:"service" required:"write the service name that the edges use in upstreams.NAME.gossip"`
	Address   string            `yaml:"address" kind:"announced" required:"write :PORT, or IP:PORT"`
	Name      string            `yaml:"name" kind:"endpoint"` // An optional alias for Address in commands.
	Node      string            `yaml:"node" kind:"endpoint"` // If "", the endpoint counts as a node of its own.
	Weight    int               `yaml:"weight" default:"1" min:"1" max:"65535"`
	Tags      map[string]string `yaml:"tags"`
	SendProxy string            `yaml:"send_proxy" one_of:"- off v1 v2"` // The PROXY header that the endpoint expects, or "" if unknown.
	Check     Active            `yaml:"check"`
}

// Docker announces endpoints of containers, by their labels.
type Docker struct {
	Socket string `yaml:"socket" default:"/var/run/docker.sock" kind:"engine"`
	Host   string `yaml:"host" kind:"ip"` // If "", the address at which other members reach this host is announced.
}
