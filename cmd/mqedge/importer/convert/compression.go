package convert

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
)

// ExtensionsHeader is the request header in which a WebSocket client offers compression.
const ExtensionsHeader = "Sec-WebSocket-Extensions"

// lostCompression is a general reminder rather than a note about a port, because the imported file does not show whether EMQX compresses.
const lostCompression = "WebSocket: mqedge turns off compression for MQTT clients of %s, so they need more bandwidth if EMQX has " +
	"websocket.compress = true; protocol http or tcp would keep compression, but has no MQTT features."

// LoseCompression records that a listener serves some clients as mqtt_ws, which accepts no WebSocket extension, although nginx or HAProxy
// passes their offer of compression on to the broker. l.Bind must be set.
func (d *Draft) LoseCompression(l *configs.Listener) { d.losesCompression[l.Bind[0]] = true }

// listenersLosingCompression returns the names of the recorded listeners that were not left out, in ascending order.
func (d *Draft) listenersLosingCompression() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.Config.Listeners)), func(name string) bool {
		return !slices.ContainsFunc(d.Config.Listeners[name].Bind, func(address string) bool { return d.losesCompression[address] })
	})
}

func compressionReminder(listeners []string) string {
	noun := "the listener "
	if len(listeners) > 1 {
		noun = "the listeners "
	}
	return fmt.Sprintf(lostCompression, noun+strings.Join(listeners, ", "))
}
