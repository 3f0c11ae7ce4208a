package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// recordOriginal describes a frontend to package convert, after the attempt to import it. From these descriptions, convert builds the table
// of ports, and fails an import that would lose the clients of a broker or the hook calls of EMQX.
func (im *importer) recordOriginal(frontend *section) {
	if frontend.disabled() {
		return
	}
	o := convert.Original{At: frontend.head.place()}
	var bindPorts []int
	for _, l := range slices.Concat(frontend.lines, frontend.linesInsideIf) {
		if !l.begins("bind") {
			continue
		}
		for text := range strings.SplitSeq(l.arg(1), ",") {
			family, rest, _ := strings.Cut(text, "@")
			udp := strings.HasPrefix(family, "quic") || strings.HasPrefix(family, "udp")
			if udp {
				text = rest
			}
			addresses, _ := bindAddresses(text)
			o.Sockets = append(o.Sockets, convert.Socket{At: l.place(), Addresses: addresses, UDP: udp})
			bindPorts = append(bindPorts, convert.Ports(addresses)...)
		}
	}
	for _, s := range im.affectingSections(frontend) { // Notes within o.Scope are shown for the frontend's ports.
		o.Scope = append(o.Scope, s.span())
	}
	o.Scope = append(o.Scope, im.globalSpans...)
	// Guess the brokers from the evidence: ports, names and rules.
	backends, frontendEvidence := im.usableBackends(frontend), ruleEvidence(frontend)
	brokers := slicesx.Filter(backends, func(b *section) bool {
		evidence := im.backendEvidence(b)
		evidence.Front = bindPorts // The ports that clients connect to.
		evidence.HTTP = frontend.http() || b.http()
		evidence.MQTT = evidence.MQTT || frontendEvidence.MQTT
		if len(backends) == 1 { // Otherwise the frontend's name and paths may describe another backend.
			evidence.Names = append(slices.Clip(evidence.Names), frontend.name)
			evidence.MQTTPath = evidence.MQTTPath || frontendEvidence.MQTTPath
		}
		return !im.isGRPCBackend(b) && evidence.Broker()
	})
	// A broker without a route is often just a standby, unless the rules send MQTT and other protocols to different backends.
	hasRoute := func(b *section) bool { return frontend.chosenBackends[b] }
	unrouted := slices.DeleteFunc(slices.Clone(brokers), hasRoute)
	noBrokerHasRoute := len(unrouted) == len(brokers) // Also true without brokers, so the two suspected cases below count as lost.
	lostBrokerRoute := noBrokerHasRoute || len(unrouted) > 0 && im.separatesMQTT(frontend)
	var mayLoseWebSockets, mayHaveUnseenBroker bool
	if frontend.skipped && !frontend.isStatisticsPage() { // Any WebSocket of a skipped frontend may carry MQTT.
		mayLoseWebSockets = slices.ContainsFunc(backends, func(b *section) bool {
			return (frontend.http() || b.http()) && !im.isGRPCBackend(b) && len(b.allLines("server"))+len(b.allLines("server-template")) > 0
		})
	}
	if len(backends) == 0 && !frontend.http() { // Its backend may be in another file, or inside .if.
		name := frontend.last("default_backend").arg(1)
		namesUnknownBackend := name != "" && im.backends[name] == nil
		portsMayBeMQTT := convert.Stream{Front: bindPorts}.Broker()
		mayHaveUnseenBroker = (namesUnknownBackend || frontend.linesInsideIf != nil) && portsMayBeMQTT
	}
	o.Broker = len(brokers) > 0 || mayLoseWebSockets || mayHaveUnseenBroker

	hooks := slicesx.Filter(backends, func(b *section) bool { return im.isGRPCBackend(b) && im.grpcKind(frontend, b) == hookTraffic })
	o.Hooks = len(hooks) > 0
	routesHookCalls := o.Hooks && im.readsHTTP(frontend) // Otherwise the listener relays bytes and sees no gRPC calls.
	lostHookRoute := routesHookCalls && !slices.ContainsFunc(hooks, hasRoute)
	o.Cut = o.Broker && lostBrokerRoute || lostHookRoute // Cut: the import has dropped essential routes.
	im.Account(o)
}

// span returns the positions of a section's first and last line, counted across all files.
func (s *section) span() convert.Span {
	span := convert.Span{First: s.head.at.Order, Last: s.head.at.Order}
	for _, lines := range [][]*line{s.lines, s.linesInsideIf} {
		if len(lines) > 0 {
			span.Last = max(span.Last, lines[len(lines)-1].at.Order)
		}
	}
	return span
}
