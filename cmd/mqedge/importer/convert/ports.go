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

// AcceptLeftOutFlag is the command-line flag that fills [Options.AcceptLeftOut].
const AcceptLeftOutFlag = "accept-left-out"

// Original describes a server or frontend of the other program, whether it is imported or not.
type Original struct {
	At      Place
	Sockets []Socket
	Scope   []Span // The parts of the file that affect its clients.
	Broker  bool   // It may lead to a broker: see [Stream.Broker].
	Hooks   bool   // It leads to servers for EMQX's hooks, whose loss counts like that of a broker.
	Cut     bool   // Its listeners lack the routes to a broker or to those servers.
}

// Socket is a line with addresses that the other program listens on.
type Socket struct {
	At        Place
	Addresses []string // host:port. There are none for a Unix socket.
	UDP       bool
}

// Span is a range of [Place.Order] that includes both ends.
type Span struct{ First, Last int }

func (s Span) includes(order int) bool { return s.First <= order && order <= s.Last }

// Service says how the clients of a port are served after the import.
type Service string

const (
	AsBefore    Service = "as before"
	Differently Service = "differently"
	NotAtAll    Service = "not at all"
)

// Port is a port of the original.
type Port struct {
	Number int
	UDP    bool
	Served Service
	Notes  []string // "FILE:LINE: topic" for the first notes that say how it differs, and … if there are more.

	from Place // The first line that has it.
}

// maxNotes keeps the table short.
const maxNotes = 6

// Account records a server of the original for [Result.Ports] and [Result.LostBrokers].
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

// continues reports whether p follows another port in a range of one line. Other neighbours, such as 8083 and 8084, keep their own rows.
func (p Port) continues(previous Port) bool {
	return p.Number == previous.Number+1 && p.from == previous.from && p.Served == previous.Served && slices.Equal(p.Notes, previous.Notes)
}

// listening returns the addresses of the listeners in the result, and whether each terminates TLS.
func (d *Draft) listening() map[string]bool {
	secure := map[string]bool{}
	for _, l := range d.Config.Listeners {
		for _, address := range l.Bind {
			secure[address] = l.TLS != nil
		}
	}
	return secure
}

// lostBrokers adds a note for each server that leads to a broker or to hook servers and is left out, and returns the places that are not accepted.
func (d *Draft) lostBrokers() (lost []string) {
	listening := d.listening()
	risky := map[string]bool{} // These have their own notes, and fail the import anyway.
	for _, address := range d.leftOut {
		risky[address] = true
	}
	for _, o := range d.originals {
		var served, missing, blocked bool
		for _, s := range o.Sockets {
			for _, address := range s.Addresses {
				at := d.granted[claim{address, s.At}]
				_, is := listening[at]
				served, missing, blocked = served || is, missing || !is && !s.UDP, blocked || risky[at]
			}
		}
		text := "clients that may reach a broker here would no longer be served"
		if !o.Broker {
			text = "the hook calls of EMQX would no longer be served here"
		}
		switch {
		case !o.Broker && !o.Hooks, served && !missing && !o.Cut, blocked:
		case d.Empty(): // There is no result to accept. Without even a port, the file was not understood, which is another error.
			if missing {
				lost = append(lost, d.Origin(o.At))
			}
		case d.named(d.acceptLeftOut, o.At):
			d.extend(o.At, fmt.Sprintf("%s. That is accepted because of --%s", text, AcceptLeftOutFlag))
		default:
			d.extend(o.At, fmt.Sprintf("%s; to accept that, add %s", text, d.flagFor(AcceptLeftOutFlag, o.At)))
			lost = append(lost, d.Origin(o.At))
		}
	}
	return lost
}

// extend appends a sentence to the stricter note about a place, or adds such a note. The text must begin with an ASCII letter.
func (d *Draft) extend(at Place, text string) {
	for i := range d.notes {
		if n := &d.notes[i]; n.order == at.Order && n.Severity == Stricter && n.Directive == Quote(at.Word) {
			n.Text += ". " + strings.ToUpper(text[:1]) + text[1:]
			return
		}
	}
	d.Stricter(at, "%s", text)
}

// ports returns what has become of each port of the original, in ascending order.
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
	changes := slices.DeleteFunc(slices.Clone(d.Notes()), func(n Note) bool { return n.topic == "" })
	listening, states := d.listening(), map[key]*state{}
	for _, o := range d.originals {
		for _, s := range o.Sockets {
			for _, address := range s.Addresses {
				_, text, _ := net.SplitHostPort(address)
				number, _ := strconv.Atoi(text)
				p := cmp.Or(states[key{number, s.UDP}], &state{from: s.At})
				states[key{number, s.UDP}] = p
				_, at := d.conflict(address)
				secure, served := listening[at]
				served = served && !s.UDP
				p.served = p.served || served
				notes := o.concerning(s, changes, served && !secure)
				if !served {
					notes = o.causes(notes)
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
		port := Port{Number: k.number, UDP: k.udp, Served: AsBefore, Notes: d.topics(p.notes), from: p.from}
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

// concerning returns the first notes in each part of the scope that concern a socket. The notes must be sorted.
func (o Original) concerning(s Socket, notes []Note, plain bool) (found []Note) {
	for _, span := range o.Scope {
		i, _ := slices.BinarySearchFunc(notes, span.First, func(n Note, order int) int { return n.order - order })
		for limit := len(found) + 4*maxNotes; i < len(notes) && notes[i].order <= span.Last && len(found) < limit; i++ {
			n := notes[i]
			ofOther := n.order != s.At.Order && slices.ContainsFunc(o.Sockets, func(other Socket) bool { return other.At.Order == n.order })
			if !ofOther && (!plain || !n.aboutTLS()) {
				found = append(found, n)
			}
		}
	}
	return found
}

// causes returns those of the notes about a socket that can say why it is not served, or else one that points to the server. A stricter
// note about an inherited setting only describes the sockets that are served.
func (o Original) causes(notes []Note) []Note {
	i := slices.IndexFunc(o.Scope, func(s Span) bool { return s.includes(o.At.Order) })
	notes = slices.DeleteFunc(notes, func(n Note) bool {
		isInherited := i >= 0 && !o.Scope[i].includes(n.order)
		return n.Severity == Information || n.Severity == Stricter && isInherited
	})
	if len(notes) == 0 {
		return []Note{{File: o.At.File, Line: o.At.Line, order: o.At.Order, topic: Quote(o.At.Word)}}
	}
	return notes
}

// aboutTLS reports whether a note is about a directive for the termination of TLS, which both programs name in the same way.
func (n Note) aboutTLS() bool {
	if strings.HasPrefix(n.Directive, "maxssl") {
		return true
	}
	return strings.HasPrefix(strings.TrimPrefix(strings.TrimPrefix(n.Directive, "default "), "tune."), "ssl") && n.Directive != "ssl_preread" &&
		!strings.HasPrefix(n.Directive, "ssl-server") && !strings.HasPrefix(n.Directive, "ssl-default-server")
}

// topics returns the different places and topics of notes. Lost features come last, so that they do not displace a note about who is served.
func (d *Draft) topics(notes []Note) (all []string) {
	slices.SortStableFunc(notes, func(a, b Note) int {
		return cmp.Or(cmp.Compare(min(b.Severity, Stricter), min(a.Severity, Stricter)), a.order-b.order)
	})
	for _, n := range notes {
		switch topic := d.Origin(Place{File: n.File, Line: n.Line}) + ": " + n.topic; {
		case slices.Contains(all, topic):
		case len(all) == maxNotes:
			return append(all, "…")
		default:
			all = append(all, topic)
		}
	}
	return all
}
