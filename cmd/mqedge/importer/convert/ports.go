package convert

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
)

// This file reports what becomes of each imported port. A [Stricter] note means that fewer clients are served than before, and a [Looser]
// note that more may be served.

// AcceptLeftOutFlag is the command-line flag that lets an import succeed although it drops a server that leads to a broker.
const AcceptLeftOutFlag = "accept-left-out"

// Original describes one server, which is an nginx server block or an HAProxy frontend, whether it is imported or not.
type Original struct {
	At      Place
	Sockets []Socket
	Scope   []Span // The parts of the file that affect its clients: its own block, and others such as inherited sections.
	Broker  bool   // It may lead to a broker: see [Stream.Broker].
	Hooks   bool   // It leads to servers for EMQX's hooks, whose loss counts like that of a broker.
	Cut     bool   // The import has dropped its routes to a broker or to hook servers.
}

// Socket is a listen or bind line.
type Socket struct {
	At        Place
	Addresses []string // host:port. There are none for a Unix socket.
	UDP       bool
}

// Span is an inclusive range of directives, which are numbered in reading order ([Place.Order]).
type Span struct{ First, Last int }

func (s Span) includes(order int) bool { return s.First <= order && order <= s.Last }

// Service is the column SERVED in the table of ports: how a port's clients are served after the import.
type Service string

const (
	AsBefore    Service = "as before"
	Differently Service = "differently"
	NotAtAll    Service = "not at all"
)

// Port is a port of the imported configuration.
type Port struct {
	Number int
	UDP    bool
	Served Service
	Notes  []string // "FILE:LINE: label" for the first notes that say how it differs, and … if there are more.

	from Place // The first line that has it.
}

// maxNotes keeps the table short.
const maxNotes = 6

// Account records a server for [Result.Ports] and [Result.LostBrokers].
func (d *Draft) Account(o Original) { d.originals = append(d.originals, o) }

// PortTable returns a table of ports for a terminal, or "" if there are none. Consecutive ports with the same result share a row.
func PortTable(ports []Port) string {
	if len(ports) == 0 {
		return ""
	}
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "PORT\tSERVED\tNOTES")
	for i := 0; i < len(ports); i++ {
		first := ports[i]
		for i+1 < len(ports) && ports[i+1].continues(ports[i]) {
			i++
		}
		name := strconv.Itoa(first.Number)
		if ports[i].Number > first.Number {
			name += "-" + strconv.Itoa(ports[i].Number)
		}
		if first.UDP {
			name += "/udp"
		}
		// Each row names its port, because ports that share a backend or an included file would otherwise have identical rows.
		fmt.Fprintf(w, "%s\t%s\t%s\n", name, first.Served, cmp.Or(strings.Join(first.Notes, "\n"+name+"\t\t"), "-"))
	}
	w.Flush()
	return table.String()
}

// continues reports whether p can share a row with previous. Both must come from one line, such as "listen 9000-9009", so that unrelated
// neighbours like 8083 and 8084 keep their own rows.
func (p Port) continues(previous Port) bool {
	return p.Number == previous.Number+1 && p.from == previous.from && p.Served == previous.Served && slices.Equal(p.Notes, previous.Notes)
}

// tlsByAddress returns the addresses of the listeners in the result, and whether each terminates TLS.
func (d *Draft) tlsByAddress() map[string]bool {
	secure := map[string]bool{}
	for _, l := range d.Config.Listeners {
		for _, address := range l.Bind {
			secure[address] = l.TLS != nil
		}
	}
	return secure
}

// lostBrokers adds a note for each server that leads to a broker or to hook servers, but is wholly or partly left out. It returns the
// FILE:LINE of each one that the operator has not accepted with --accept-left-out.
func (d *Draft) lostBrokers() (lost []string) {
	listening := d.tlsByAddress()
	// Listeners that were dropped because they could serve clients that are refused today. They fail the import anyway, with their own notes.
	risky := map[string]bool{}
	for _, address := range d.leftOut {
		risky[address] = true
	}
	for _, o := range d.originals {
		var anyServed, anyMissing, anyRisky bool
		for _, s := range o.Sockets {
			for _, address := range s.Addresses {
				bind := d.listenerAddressOf[placedAddress{address: address, at: s.At}]
				_, served := listening[bind]
				anyServed = anyServed || served
				anyMissing = anyMissing || !served && !s.UDP
				anyRisky = anyRisky || risky[bind]
			}
		}
		text := "clients that may reach a broker here would no longer be served"
		if !o.Broker {
			text = "the hook calls of EMQX would no longer be served here"
		}
		essential := o.Broker || o.Hooks
		fullyImported := anyServed && !anyMissing && !o.Cut
		switch {
		case !essential, fullyImported, anyRisky: // Nothing to report.
		case d.Empty(): // Nothing was imported, so a note that suggests --accept-left-out would not help.
			if anyMissing { // Otherwise the server has no known TCP port: the file was not understood, which is a different error.
				lost = append(lost, d.Origin(o.At))
			}
		case d.isAccepted(d.acceptLeftOut, o.At):
			d.appendToNote(o.At, fmt.Sprintf("%s. That is accepted because of --%s", text, AcceptLeftOutFlag))
		default:
			d.appendToNote(o.At, fmt.Sprintf("%s; to accept that, add %s", text, d.flagFor(AcceptLeftOutFlag, o.At)))
			lost = append(lost, d.Origin(o.At))
		}
	}
	return lost
}

// appendToNote appends a sentence to the [Stricter] note about a place, or adds such a note. The text must begin with an ASCII letter.
func (d *Draft) appendToNote(at Place, text string) {
	for i := range d.notes {
		if n := &d.notes[i]; n.order == at.Order && n.Severity == Stricter && n.Directive == Quote(at.Word) {
			n.Text += ". " + strings.ToUpper(text[:1]) + text[1:]
			return
		}
	}
	d.Stricter(at, "%s", text)
}

// ports returns what has become of each port, in ascending order.
func (d *Draft) ports() []Port {
	type key struct {
		number int
		udp    bool
	}
	type state struct {
		from   Place
		served bool
		notes  []Note
	}
	affectsNoPort := func(n Note) bool { return n.tableLabel == "" }
	changes := slices.DeleteFunc(slices.Clone(d.Notes()), affectsNoPort)
	listening, states := d.tlsByAddress(), map[key]*state{}
	for _, o := range d.originals {
		for _, s := range o.Sockets {
			for _, address := range s.Addresses {
				_, text, _ := net.SplitHostPort(address)
				number, _ := strconv.Atoi(text)
				p := cmp.Or(states[key{number, s.UDP}], &state{from: s.At})
				states[key{number, s.UDP}] = p
				// The table is about ports, not servers, so any listener whose address overlaps this one counts, even another server's.
				_, bind := d.findReservedAddress(address)
				secure, served := listening[bind]
				served = served && !s.UDP
				p.served = p.served || served
				notes := o.notesFor(s, changes, served && !secure)
				if !served {
					notes = o.whyNotServed(notes)
				}
				p.notes = append(p.notes, notes...)
			}
		}
	}
	var all []Port
	for _, k := range slices.SortedFunc(maps.Keys(states), func(a, b key) int {
		return cmp.Or(a.number-b.number, states[a].from.Order-states[b].from.Order)
	}) {
		p := states[k]
		port := Port{Number: k.number, UDP: k.udp, Served: AsBefore, Notes: d.tableLines(p.notes), from: p.from}
		switch {
		case !p.served:
			port.Served = NotAtAll
		case p.notes != nil:
			port.Served = Differently
		}
		all = append(all, port)
	}
	return all
}

// notesFor returns the first notes in each span of o.Scope, except those about o's other sockets. The notes must be sorted.
func (o Original) notesFor(s Socket, notes []Note, skipTLS bool) (found []Note) {
	const maxPerSpan = 4 * maxNotes // More than the table shows, because some are filtered out later.
	for _, span := range o.Scope {
		i, _ := slices.BinarySearchFunc(notes, span.First, func(n Note, order int) int { return n.order - order })
		for limit := len(found) + maxPerSpan; i < len(notes) && notes[i].order <= span.Last && len(found) < limit; i++ {
			n := notes[i]
			ofOtherSocket := n.order != s.At.Order && slices.ContainsFunc(o.Sockets, func(other Socket) bool { return other.At.Order == n.order })
			if !ofOtherSocket && (!skipTLS || !n.aboutTLS()) {
				found = append(found, n)
			}
		}
	}
	return found
}

// whyNotServed filters a socket's notes down to those that can explain why it is not served. If none is left, it returns a note that points
// to the server. A [Stricter] note about an inherited setting is no explanation, because it describes only the sockets that are served.
func (o Original) whyNotServed(notes []Note) []Note {
	ownBlock := slices.IndexFunc(o.Scope, func(s Span) bool { return s.includes(o.At.Order) })
	notes = slices.DeleteFunc(notes, func(n Note) bool {
		isInherited := ownBlock >= 0 && !o.Scope[ownBlock].includes(n.order)
		return n.Severity == Information || n.Severity == Stricter && isInherited
	})
	if len(notes) == 0 {
		return []Note{{File: o.At.File, Line: o.At.Line, order: o.At.Order, tableLabel: Quote(o.At.Word)}}
	}
	return notes
}

// aboutTLS reports whether a note is about a directive for the termination of TLS, such as ssl_ciphers, tune.ssl.lifetime or maxsslconn.
func (n Note) aboutTLS() bool {
	if strings.HasPrefix(n.Directive, "maxssl") {
		return true
	}
	name := strings.TrimPrefix(strings.TrimPrefix(n.Directive, "default "), "tune.")
	isForPassthrough := n.Directive == "ssl_preread"
	isForEndpoints := strings.HasPrefix(n.Directive, "ssl-server") || strings.HasPrefix(n.Directive, "ssl-default-server")
	return strings.HasPrefix(name, "ssl") && !isForPassthrough && !isForEndpoints
}

// tableLines formats notes for [Port.Notes], without duplicates. [Information] comes last, so that it does not displace a note about who is
// served.
func (d *Draft) tableLines(notes []Note) (all []string) {
	priority := func(n Note) Severity { return min(n.Severity, Stricter) } // Information < Stricter < Looser; the last two rank alike.
	slices.SortStableFunc(notes, func(a, b Note) int {
		return cmp.Or(cmp.Compare(priority(b), priority(a)), a.order-b.order)
	})
	for _, n := range notes {
		switch line := d.Origin(Place{File: n.File, Line: n.Line}) + ": " + n.tableLabel; {
		case slices.Contains(all, line):
		case len(all) == maxNotes:
			return append(all, "…")
		default:
			all = append(all, line)
		}
	}
	return all
}
