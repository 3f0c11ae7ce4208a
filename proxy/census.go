package proxy

import (
	"sync"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// census counts served connections by what their clients use, so that a scrape need not visit each of them.
type census struct {
	mu sync.Mutex
	by map[usage]int // keeps its zeros, so that a series of a metric does not vanish
}

// usage has only values that mqedge has agreed to, which bounds the census.
type usage struct {
	cipher     uint16 // 0 unless the client's TLS ends here
	tlsVersion tlsVersion
	mqttLevel  byte // 0 without MQTT
	protocol   Protocol
	upstream   string // "" if each request or call has its own
}

func usageOf(c *client, upstream string) usage {
	return usage{c.cipher(), c.tlsVersion, min(c.connect.level, mqtt.Level5), c.protocol().name, upstream}
}

func (s *census) add(u usage, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.by == nil {
		s.by = make(map[usage]int)
	}
	s.by[u] += n
}

// addTo sets the maps of stats, and the connections of its routes. The maps of versions also have the ones that nobody has used.
func (s *census) addTo(stats *Stats) {
	stats.TLSVersions, stats.TLSCiphers, stats.Protocols = map[string]int{}, map[string]int{}, map[string]int{}
	stats.MQTTVersions = map[string]int{"3.1": 0, "3.1.1": 0, "5": 0}
	for _, name := range tlsVersions {
		stats.TLSVersions[name] = 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for u, n := range s.by {
		stats.TLSVersions[tlsVersions[u.tlsVersion]] += n
		stats.Protocols[string(u.protocol)] += n
		for i := range stats.Routes {
			if r := &stats.Routes[i]; u.upstream != "" && r.Upstream == u.upstream {
				r.Connections += n
			}
		}
		if u.cipher != 0 {
			stats.TLSCiphers[cipherName(u.cipher)] += n
		}
		if u.mqttLevel != 0 {
			stats.MQTTVersions[(&mqtt.Connect{Level: u.mqttLevel}).Version()] += n
		}
	}
}
