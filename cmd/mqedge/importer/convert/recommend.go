package convert

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
)

// clusters returns the protocols of the upstreams that send MQTT clients to several brokers, by name.
func (d *Draft) clusters() map[string]string {
	found := map[string]string{}
	for _, l := range d.Config.Listeners {
		for name, protocol := range l.Protocols() {
			u := d.Config.Upstreams[name]
			several := u != nil && (len(u.Endpoints) > 1 || u.DNS != nil)
			if several && (protocol == "mqtt" || protocol == "mqtt_ws") {
				found[name] = max(found[name], protocol) // mqtt_ws wins over mqtt.
			}
		}
	}
	return found
}

// noteSharedHosts adds a note for each upstream in which several endpoints without a node key have the same host.
func (d *Draft) noteSharedHosts() {
	for _, name := range slices.Sorted(maps.Keys(d.clusters())) {
		count := map[string]int{}
		for _, e := range d.Config.Upstreams[name].Endpoints {
			if e.Node != "" {
				continue
			}
			host, _, _ := net.SplitHostPort(e.Address)
			if count[host]++; count[host] == 2 {
				d.Note(d.upstreamAt[name], "several endpoints are on %s: if they are ports of one broker, give them the same node (see --node-ports), "+
					"or draining one port moves its clients to the same broker", Quote(host))
			}
		}
	}
}

// recommend adds the missing recommended keys as a comment at the end of each upstream with several brokers. It relies on the layout of
// [configs.Config.Short], in which an empty line ends an upstream, and health is its last key. deliveryLines is from [Findings].
func (d *Draft) recommend(printed []byte, deliveryLines map[string]string) []byte {
	clusters, inUpstreams := d.clusters(), false
	blocks := strings.Split(strings.TrimSuffix(string(printed), "\n"), "\n\n")
	for i, block := range blocks {
		entry, first := strings.CutPrefix(block, "upstreams:\n")
		inUpstreams = first || (inUpstreams && strings.HasPrefix(block, " "))
		key, _, _ := strings.Cut(entry, ":")
		if name := strings.Trim(key, ` "'`); inUpstreams && clusters[name] != "" {
			blocks[i] = withRecommended(block, d.Config.Upstreams[name], clusters[name], deliveryLines[name])
		}
	}
	return []byte(strings.Join(blocks, "\n\n") + "\n")
}

func withRecommended(block string, u *configs.Upstream, protocol, deliveryLine string) string {
	if !strings.Contains(block, "\n    health:") {
		block += "\n    #health:"
	}
	if u.Health.Active.Type == "none" {
		checks := map[string]string{"mqtt": "mqtt", "mqtt_ws": "tcp"} // The check mqtt does not speak WebSocket.
		block += "\n      #active: {type: " + checks[protocol] + "}"
	}
	if u.Health.Delivery == nil {
		block += "\n      " + cmp.Or(deliveryLine, "#delivery: {} # These keys are recommended if the brokers are a cluster, this one for up to 30 nodes.")
	}
	if !u.MovesLive() {
		block += "\n    #move: live # `mqedge init --from FILE --live-moves` tests the brokers, and also adds the live_move that suits them."
	}
	return block
}
