package reconnect

import (
	"slices"
	"strings"
)

// Pattern says why a client id keeps reconnecting, judged by how most of its latest connections have ended. The values are part of the API.
type Pattern string

const (
	SharedID       Pattern = "shared_id"        // New connections displace the open ones, and come from several devices in turn.
	Takeover       Pattern = "takeover"         // New connections displace the open ones, but nothing shows that there are two devices.
	ClosedByBroker Pattern = "closed_by_broker" // The broker ends the connections, but not for a newer one through this mqedge.
	ClosedByClient Pattern = "closed_by_client" // The client ends the connections, or falls silent.
)

// patternOf classifies the connections of one client id, which are sorted by their start.
func patternOf(connections []Connection) Pattern {
	withSuccessor := connections[:len(connections)-1] // The successor of the last one has not ended yet.
	var byBroker, takeovers int
	for i, c := range withSuccessor {
		if !c.ByBroker {
			continue
		}
		byBroker++
		// A broker closes the old connection when it gets the CONNECT of the new one (MQTT-3.1.4-3), so the two overlap.
		if connections[i+1].Start.Before(c.End) && !c.hasNonTakeoverCode() {
			takeovers++
		}
	}
	switch {
	case byBroker == 0 || 2*byBroker < len(withSuccessor):
		return ClosedByClient
	case 2*takeovers < byBroker:
		return ClosedByBroker
	case originsAlternate(connections):
		return SharedID
	}
	return Takeover
}

// originsAlternate reports whether the connections seem to come from several devices in turn. It checks each property of [Origin]
// separately, because a user name may contain a token that is new for every connection.
func originsAlternate(all []Connection) bool {
	return alternates(all, func(o Origin) any { return o.Address }) ||
		alternates(all, func(o Origin) any { return o.CommonName }) ||
		alternates(all, func(o Origin) any { return o.Username }) ||
		alternates(all, func(o Origin) any { return Origin{Listener: o.Listener, Version: o.Version, KeepAlive: o.KeepAlive} })
}

// alternates reports whether a property returns to an earlier value at least twice, as in A B A B. One device that gets a new address for
// every connection (A B C D) does not do that, nor does a device that uses another network for a while (A B B A).
func alternates(all []Connection, property func(Origin) any) bool {
	var values []any
	for _, c := range all {
		values = append(values, property(c.Origin))
	}
	values = slices.Compact(values)
	returns := 0
	for i, v := range values {
		if slices.Contains(values[:i], v) {
			returns++
		}
	}
	return returns >= 2
}

// rank is lower for patterns that are more likely to be a shared client id.
func (p Pattern) rank() int {
	return slices.Index([]Pattern{SharedID, Takeover, ClosedByBroker, ClosedByClient}, p)
}

func (p Pattern) explain(otherUpstreams []string) string {
	switch p {
	case SharedID:
		return "Several devices use this client id and disconnect each other. Give each device its own id."
	case Takeover:
		return "Each new connection replaces one that is still open. Either several devices share this client id, " +
			"for example behind one NAT address, or one device reconnects without closing its previous connection."
	case ClosedByBroker:
		if len(otherUpstreams) > 0 {
			return "The broker closes these connections, and this client id also reconnects in upstream " + strings.Join(otherUpstreams, ", ") +
				". If that is the same cluster, several devices share the id."
		}
		return "The broker closes these connections. Another device may use this client id through another edge or directly at the broker: " +
			"check the other edges. Otherwise, EMQX's log has the reason."
	}
	return "The client closes or loses these connections itself. It is probably one device that restarts, has a bad network, " +
		"or connects for every message."
}
