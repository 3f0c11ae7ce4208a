package docker

import (
	"cmp"
	"regexp"
	"strings"
)

// validNodeName matches an Erlang node name, with or without its host, that is short enough to be announced.
var validNodeName = regexp.MustCompile(`^[\w.-]{1,64}(@[\w.:-]{1,190})?$`)

// nodeName returns the name that EMQX's image gives the node, with a placeholder for a host that no variable sets.
func (d details) nodeName() string { return d.nodeNameAt("127.0.0.1") }

// nodeNameAt returns the name that EMQX's image gives the node if the container has this address.
func (d details) nodeNameAt(address string) string {
	env := d.environment()
	if name := env.NodeName(); name != "" {
		return name
	}
	name := "emqx"
	if d.isEMQX4(env) {
		name = d.Config.Hostname
	}
	return cmp.Or(env.Value("EMQX_NAME"), name) + "@" + cmp.Or(env.Value("EMQX_HOST"), address)
}

// emqxName returns the value of [Container].EMQXName.
func (d details) emqxName() string {
	name := strings.TrimSuffix(d.nodeNameAt(d.onlyAddress()), "@") // The name ends with @ if the host is unknown.
	if !d.isEMQX() || !validNodeName.MatchString(name) {
		return ""
	}
	return name
}

// onlyAddress returns the container's own IPv4 address, or "" if it has none or several.
func (d details) onlyAddress() (address string) {
	for _, network := range d.NetworkSettings.Networks {
		if address != "" && network.IPAddress != "" {
			return ""
		}
		address = cmp.Or(address, network.IPAddress)
	}
	return address
}
