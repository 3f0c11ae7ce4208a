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
	lostRules := frontend.refusedComputed
	if frontend.skipped {
		lostRules = im.computedRules(frontend)
	}
	lostBackends := im.possibleBackends(frontend, lostRules)
	backends, frontendEvidence := append(im.usableBackends(frontend), lostBackends...), ruleEvidence(frontend)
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
	isLost := func(b *section) bool { return slices.Contains(lostBackends, b) }
	lostBrokerRoute := noBrokerHasRoute || slices.ContainsFunc(unrouted, isLost) || len(unrouted) > 0 && im.separatesMQTT(frontend)
	var mayLoseWebSockets, mayHaveUnseenBroker bool
	if frontend.skipped && !frontend.isStatisticsPage() { // Any WebSocket of a skipped frontend may carry MQTT.
		mayLoseWebSockets = slices.ContainsFunc(backends, func(b *section) bool {
			return (frontend.http() || b.http()) && !im.isGRPCBackend(b) && len(b.allLines("server"))+len(b.allLines("server-template")) > 0
		})
	}
	mayHideBackend := im.namesUnknownBackend(frontend) || frontend.linesInsideIf != nil
	if mayHideBackend && len(im.usableBackends(frontend)) == 0 {
		evidence := frontendEvidence
		evidence.Front, evidence.HTTP = bindPorts, frontend.http()
		if evidence.HTTP { // For HTTP, only the endpoints' ports and names count, so those of the frontend stand in for them.
			evidence.Behind, evidence.Names = bindPorts, []string{frontend.name}
		}
		mayHaveUnseenBroker = evidence.Broker()
	}
	o.Broker = len(brokers) > 0 || mayLoseWebSockets || mayHaveUnseenBroker

	hooks := slicesx.Filter(backends, func(b *section) bool { return im.isGRPCBackend(b) && im.grpcKind(frontend, b) == hookTraffic })
	o.Hooks = len(hooks) > 0
	routesHookCalls := o.Hooks && im.readsHTTP(frontend) // Otherwise the listener relays bytes and sees no gRPC calls.
	lostHookRoute := routesHookCalls && !slices.ContainsFunc(hooks, hasRoute)
	o.Cut = o.Broker && lostBrokerRoute || lostHookRoute // Cut: the import has dropped essential routes.
	im.Account(o)
}

// possibleBackends returns the backends with servers that some use_backend lines with a computed name may choose. Unless a line has a
// readable map, only the text before its first % narrows them down.
func (im *importer) possibleBackends(frontend *section, rules []*line) (found []*section) {
	for _, l := range rules {
		prefix, _, _ := strings.Cut(l.arg(1), "%")
		_, isMap := im.readMap(l)
		mapped := im.backendNames(l)
		for name, b := range im.backends {
			mayChoose := strings.HasPrefix(name, prefix) && (!isMap || slices.Contains(mapped, name))
			fitsMode := b.http() || !frontend.http() // HAProxy closes an HTTP request that names a backend in mode tcp.
			if mayChoose && fitsMode && b.kind == "backend" && !b.isDisabledOrEmpty() {
				found = append(found, b)
			}
		}
	}
	return found
}

// namesUnknownBackend reports whether a frontend chooses a backend that the files lack, or whose name the importer cannot compute.
func (im *importer) namesUnknownBackend(f *section) bool {
	isUnknown := func(l *line) bool {
		return l != nil && slices.ContainsFunc(im.backendNames(l), func(name string) bool { return name != "" && im.backends[name] == nil })
	}
	return len(im.computedRules(f)) > 0 || slices.ContainsFunc(append(f.ownLines("use_backend"), f.last("default_backend")), isUnknown)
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
