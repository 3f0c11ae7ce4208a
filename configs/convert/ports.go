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
	Cut     bool   // Its listeners lack the routes to a broker.
}

// Socket is a line with addresses that the other program listens on.
type Socket struct {
	At        Place
	Addresses []string // host:port. There are none for a Unix socket.
	UDP       bool
}

// Span is a range of [Place.Order] that includes both ends.
type Span struct{ First, Last int }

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
	Lines  []string // FILE:LINE of the first stricter and looser notes that concern it, and … if there are more.

	from Place // The first line that has it.
}

// maxLines keeps the rows of the table short.
const maxLines = 6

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
		fmt.Fprintf(w, "%s\t%s\t%s\n", name, first.Served, cmp.Or(strings.Join(first.Lines, ", "), "-"))
	}
	w.Flush()
	return table.String()
}

// continues reports whether p follows another port in a range of one line. Other neighbours, such as 8083 and 8084, keep their own rows.
func (p Port) continues(previous Port) bool {
	return p.Number == previous.Number+1 && p.from == previous.from && p.Served == previous.Served && slices.Equal(p.Lines, previous.Lines)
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

// lostBrokers adds a note for each server that leads to a broker and is left out, and returns the places that are not accepted.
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
		const text = "clients that reach a broker here would no longer be served"
		switch {
		case !o.Broker || served && !missing && !o.Cut || blocked || d.Empty():
		case d.named(d.acceptLeftOut, o.At):
			d.Stricter(o.At, "%s. That is accepted because of --%s", text, AcceptLeftOutFlag)
		default:
			d.Stricter(o.At, "%s; to accept that, add --%s=%s", text, AcceptLeftOutFlag, d.Origin(o.At))
			lost = append(lost, d.Origin(o.At))
		}
	}
	return lost
}

// ports returns what has become of each port of the original, in ascending order.
func (d *Draft) ports() []Port {
	type key struct {
		number int
		udp    bool
	}
	type state struct {
		from            Place
		served, missing bool
		notes           []Note
	}
	changes := slices.DeleteFunc(slices.Clone(d.Notes()), func(n Note) bool { return n.Severity == Information })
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
				p.served, p.missing = p.served || served, p.missing || !served
				p.notes = append(p.notes, o.concerning(s, changes, served && !secure)...)
			}
		}
	}
	var all []Port
	for _, k := range slices.SortedFunc(maps.Keys(states), func(a, b key) int {
		return cmp.Or(a.number-b.number, states[a].from.Order-states[b].from.Order)
	}) {
		p := states[k]
		port := Port{Number: k.number, UDP: k.udp, Served: AsBefore, Lines: d.lines(p.notes), from: p.from}
		switch {
		case !p.served:
			port.Served = NotAtAll
		case p.missing || p.notes != nil:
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
		for limit := len(found) + 4*maxLines; i < len(notes) && notes[i].order <= span.Last && len(found) < limit; i++ {
			n := notes[i]
			ofOther := n.order != s.At.Order && slices.ContainsFunc(o.Sockets, func(other Socket) bool { return other.At.Order == n.order })
			if !ofOther && (!plain || !n.aboutTLS()) {
				found = append(found, n)
			}
		}
	}
	return found
}

// aboutTLS reports whether a note is about a directive for the termination of TLS, which both programs name in the same way.
func (n Note) aboutTLS() bool {
	return strings.HasPrefix(strings.TrimPrefix(n.Directive, "tune."), "ssl") && n.Directive != "ssl_preread" &&
		!strings.HasPrefix(n.Directive, "ssl-server") && !strings.HasPrefix(n.Directive, "ssl-default-server")
}

// lines returns the different places of notes.
func (d *Draft) lines(notes []Note) (lines []string) {
	slices.SortStableFunc(notes, func(a, b Note) int { return a.order - b.order })
	for _, n := range notes {
		switch line := d.Origin(Place{File: n.File, Line: n.Line}); {
		case slices.Contains(lines, line):
		case len(lines) == maxLines:
			return append(lines, "…")
		default:
			lines = append(lines, line)
		}
	}
	return lines
}
