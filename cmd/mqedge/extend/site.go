package extend

import (
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/starter"
	"github.com/mqedge/mqedge/cmd/mqedge/survey"
	"github.com/mqedge/mqedge/configs"
)

// Site is a configuration, together with the files that init has written beside it for agents and sidecars. Its methods only plan changes.
type Site struct {
	setup starter.Setup // The operator's choices.
	say   survey.SayFunc

	edge       *file
	companions []*file  // The existing files of agents and sidecars.
	created    []Output // The new files.

	addedTopics      []string // The topics of the delivery checks that were added.
	skippedLocalNode bool     // A node on this host is not announced, because a listener has its port.
}

// Open reads a configuration and its companions. The setup says what to add.
func Open(name string, setup starter.Setup, say survey.SayFunc) (*Site, error) {
	edge, err := open(name)
	if err != nil {
		return nil, err
	}
	s := &Site{setup: setup, say: say, edge: edge}
	if s.IsEdge() {
		if err := s.openCompanions(); err != nil {
			return nil, err
		}
	}
	for _, f := range s.files() {
		s.setup.Occupied = append(s.setup.Occupied, f.addresses()...)
	}
	return s, nil
}

// Config returns the configuration that is extended. Do not change it.
func (s *Site) Config() *configs.Config { return s.edge.config }

// Path returns the path of a file beside the configuration.
func (s *Site) Path(name string) string { return filepath.Join(filepath.Dir(s.edge.name), name) }

// IsEdge reports whether the configuration may serve devices, unlike that of an agent or a sidecar.
func (s *Site) IsEdge() bool { return s.Config().AcceptsDevices() }

// Outputs returns the copies of the files that change, and then the new files.
func (s *Site) Outputs() (outputs []Output, err error) {
	for _, f := range s.files() {
		copied, err := f.output()
		if err != nil {
			return nil, err
		}
		if copied.Difference != "" {
			outputs = append(outputs, copied)
		}
	}
	return append(outputs, s.created...), nil
}

func (s *Site) files() []*file { return append([]*file{s.edge}, s.companions...) }

func (s *Site) openCompanions() error {
	entries, err := os.ReadDir(filepath.Dir(s.edge.name))
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if entry.Name() == filepath.Base(s.edge.name) || !s.isCompanion(entry.Name()) {
			continue
		}
		companion, err := open(s.Path(entry.Name()))
		if err != nil {
			return err
		}
		s.companions = append(s.companions, companion)
	}
	return nil
}

func (s *Site) isCompanion(name string) bool {
	isAgent := name == starter.AgentName || IsAgentOfOneHost(name)
	return name == starter.SidecarName || isAgent && s.usesGossip()
}

// usesGossip reports whether an upstream already gets endpoints from gossip.
func (s *Site) usesGossip() bool {
	return s.hasUpstream(func(u *configs.Upstream) bool { return u.Gossip != "" })
}

func (s *Site) hasUpstream(matches func(*configs.Upstream) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.Config().Upstreams)), matches)
}

// brokerUpstreams returns the names of the upstreams that lead to brokers: those for MQTT, and those whose endpoints belong to nodes.
func (s *Site) brokerUpstreams() (names []string) {
	hasNode := func(e configs.Endpoint) bool { return e.Node != "" }
	for _, name := range slices.Sorted(maps.Keys(s.Config().Upstreams)) {
		isPassthrough := s.serves(name, "tcp") && slices.ContainsFunc(s.Config().Upstreams[name].Endpoints, hasNode)
		if s.serves(name, "mqtt") || s.serves(name, "mqtt_ws") || isPassthrough {
			names = append(names, name)
		}
	}
	return names
}

// isPlainMQTT reports whether the endpoints of an upstream get MQTT without TLS or WebSocket.
func (s *Site) isPlainMQTT(upstream string) bool {
	return s.serves(upstream, "mqtt") && s.Config().Upstreams[upstream].TLS == nil
}

// serves reports whether a listener uses the upstream with this protocol.
func (s *Site) serves(upstream, protocol string) bool {
	for _, l := range s.Config().Listeners {
		if l.Protocols()[upstream] == protocol {
			return true
		}
	}
	return false
}
