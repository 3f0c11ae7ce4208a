package haproxy

import (
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
)

// account tells the draft about a frontend, after its import.
func (im *importer) account(f *section) {
	if f.disabled() {
		return
	}
	o := convert.Original{At: f.head.place()}
	var front []int
	for _, l := range slices.Concat(f.lines, f.conditional) {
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
			front = append(front, convert.Ports(addresses)...)
		}
	}
	for _, s := range im.scope(f) {
		o.Scope = append(o.Scope, s.span())
	}
	o.Scope = append(o.Scope, im.globals...)
	all, rules := im.reachable(f), rulesOf(f)
	brokers := slices.DeleteFunc(slices.Clone(all), func(b *section) bool {
		st := im.evidenceOf(b)
		st.Front, st.HTTP, st.MQTT = front, f.http() || b.http(), st.MQTT || rules.MQTT
		if len(all) == 1 {
			st.Names, st.MQTTPath = append(slices.Clip(st.Names), f.name), st.MQTTPath || rules.MQTTPath
		}
		return im.http2(b) || !st.Broker()
	})
	// One unused backend is often a spare for failures, unless the rules choose it by the protocol.
	unused := slices.DeleteFunc(slices.Clone(brokers), func(b *section) bool { return f.ledTo[b] })
	o.Broker, o.Cut = len(brokers) > 0, len(unused) == len(brokers) || len(unused) > 0 && im.separatesMQTT(f)
	if f.skipped && !f.statistics() { // HAProxy passes on every WebSocket, and any of them may carry MQTT.
		o.Broker = o.Broker || slices.ContainsFunc(all, func(b *section) bool {
			return (f.http() || b.http()) && !im.http2(b) && len(b.under("server"))+len(b.under("server-template")) > 0
		})
	}
	if len(all) == 0 && !f.http() { // Its backend may be in another file, or inside .if.
		name := f.last("default_backend").arg(1)
		o.Broker = (name != "" && im.backends[name] == nil || f.conditional != nil) && convert.Stream{Front: front}.Broker()
	}
	hooks := slices.DeleteFunc(slices.Clone(all), func(b *section) bool { return !im.http2(b) || im.callsOf(f, b) != hookCalls })
	o.Hooks = len(hooks) > 0
	lacksHooks := o.Hooks && im.readsHTTP(f) && !slices.ContainsFunc(hooks, func(b *section) bool { return f.ledTo[b] })
	o.Cut = o.Broker && o.Cut || lacksHooks
	im.Account(o)
}

// span returns the range of a section.
func (s *section) span() convert.Span {
	span := convert.Span{First: s.head.at.Order, Last: s.head.at.Order}
	for _, lines := range [][]*line{s.lines, s.conditional} {
		if len(lines) > 0 {
			span.Last = max(span.Last, lines[len(lines)-1].at.Order)
		}
	}
	return span
}
