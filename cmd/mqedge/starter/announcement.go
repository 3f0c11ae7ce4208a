package starter

import (
	"fmt"
	"strconv"
	"strings"
)

// Service is the name under which the MQTT ports of the nodes are announced.
const Service = "emqx"

// Announcement is an item of an agent's gossip.announce.
type Announcement struct {
	Service, Address string
	Name             string // "" is none.
	Node             string // It may refer to variables. "" is none.
	Weight           int    // 0 is the default.
	SendProxy, Check string
}

// String returns the item as one line of YAML.
func (a Announcement) String() string {
	keys := []string{"service: " + Value(a.Service), "address: " + Value(a.Address)}
	if a.Name != "" {
		keys = append(keys, "name: "+Value(a.Name))
	}
	if a.Node != "" {
		keys = append(keys, "node: "+strconv.Quote(a.Node))
	}
	if a.Weight > 1 {
		keys = append(keys, "weight: "+strconv.Itoa(a.Weight))
	}
	keys = append(keys, "send_proxy: "+a.SendProxy, "check: {type: "+a.Check+"}")
	return "{" + strings.Join(keys, ", ") + "}"
}

// Announcements returns all that the agent's file lists.
func (s Setup) Announcements() []Announcement {
	return append(s.PortAnnouncements(Announcement{Service: Service, SendProxy: "v2", Check: "mqtt"}), s.Announced...)
}

// PortAnnouncements returns a copy of the model for each port in s.NodePorts, which lists each EMQX node's ports.
// The copies suit every host, because a node is named after its host.
func (s Setup) PortAnnouncements(model Announcement) (all []Announcement) {
	for _, ports := range s.NodePorts {
		model.Node = fmt.Sprint("${HOSTNAME}-", ports[0])
		for _, port := range ports {
			model.Address = fmt.Sprint(":", port)
			all = append(all, model)
		}
	}
	return all
}
