package nginx

import (
	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// zoneLimit is a limit_conn that has become a limit of a listener.
type zoneLimit struct {
	from    *directive
	key     string // The listener's key for it.
	perPort bool   // The zone counts each port separately.
}

// zoneCounter identifies the connections that nginx counts together.
type zoneCounter struct {
	zone string
	port int // It is 0 if the zone counts across ports.
}

func (z zoneLimit) counters(l *configs.Listener) (all []zoneCounter) {
	zone := z.from.args[0]
	if !z.perPort {
		return []zoneCounter{{zone: zone}}
	}
	for _, port := range convert.Ports(l.Bind) {
		all = append(all, zoneCounter{zone, port})
	}
	return all
}

// noteSharedZones adds a note to each limit that nginx applies to several listeners together. mqedge then admits more connections, but
// this is not reported as a risk: each listener still has its limit, and a risk would drop the listeners of a very common configuration.
func (im *importer) noteSharedZones() {
	users := make(map[zoneCounter]map[*configs.Listener][]zoneLimit)
	for _, l := range im.Config.Listeners {
		for _, limit := range im.limitsOf[l] {
			for _, counter := range limit.counters(l) {
				if users[counter] == nil {
					users[counter] = make(map[*configs.Listener][]zoneLimit)
				}
				users[counter][l] = append(users[counter][l], limit)
			}
		}
	}
	for counter, listeners := range users {
		if len(listeners) < 2 {
			continue
		}
		for _, limits := range listeners {
			for _, limit := range limits {
				im.noteLost(limit.from, "a shared limit_conn zone", "several listeners share the zone %s, but mqedge has a limit for each "+
					"listener, so together they admit more connections: divide %s among them if the total matters", convert.Quote(counter.zone), limit.key)
			}
		}
	}
}
