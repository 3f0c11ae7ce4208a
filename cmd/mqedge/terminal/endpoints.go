package terminal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
)

// portIndent sets the ports of a node off from its own row.
const portIndent = "  "

// endpointTable lays out the endpoints of an upstream by node, for status and top. A node with one port has one row. A node with several
// has a row with its totals, followed by one for each port.
type endpointTable struct {
	header  row
	nodes   []admin.Node
	now     time.Time
	figures func(admin.Node) []string // The cells after the state, for one port or for all ports of a node.

	// brief is for top, which has few lines. It lists only the ports that differ within their node and need attention, and omits notes that
	// do not explain a state.
	brief bool
}

// rows returns the table. If it is too wide, only the node or the address stays in the first column. Truncated names could not be copied
// into commands.
func (t *endpointTable) rows(width int) []row {
	rows := t.layOut(false)
	if fullWidth(rows) <= width {
		return rows
	}
	rows = t.layOut(true)
	if !t.brief {
		repeatLongLabels(rows, width)
	}
	return rows
}

// repeatLongLabels prepends a row's full label (its first cell) to its note if the table will truncate the label.
func repeatLongLabels(rows []row, width int) {
	widest := 0
	for _, r := range rows {
		widest = max(widest, columns(r.cells[0]))
	}
	available := max(widest-(fullWidth(rows)-width), narrowest)
	for i := 1; i < len(rows); i++ {
		if r := &rows[i]; columns(r.cells[0]) > available {
			r.note = sentence(strings.TrimSpace(r.cells[0]), r.note)
		}
	}
}

func (t *endpointTable) layOut(narrow bool) []row {
	rows := []row{t.header}
	nameWidth := t.nameWidth()
	for i, n := range t.nodes {
		if len(n) > 1 {
			rows = append(rows, t.nodeRows(i, narrow)...)
			continue
		}
		label, rest := t.labelOfSingle(&n[0], nameWidth, narrow)
		rows = append(rows, t.row(label, n, sentence(rest, t.noteOfNode(i), t.details(&n[0]))))
	}
	return rows
}

// nameWidth returns the width of the names that share a cell with an address.
func (t *endpointTable) nameWidth() (width int) {
	for _, n := range t.nodes {
		if len(n) == 1 {
			width = max(width, columns(n.Name()))
		}
	}
	return width
}

// labelOfSingle returns the first cell for an endpoint that is alone in its node, and the part of its label that belongs in the note.
func (t *endpointTable) labelOfSingle(e *admin.Endpoint, nameWidth int, narrow bool) (label, rest string) {
	switch {
	case e.Node == "" && narrow && !t.brief:
		return e.Address, e.Name
	case e.Node == "":
		return e.Label(), ""
	case narrow && t.brief:
		return e.Node, ""
	case narrow:
		return e.Node, e.PortLabel()
	}
	return e.Node + strings.Repeat(" ", 1+nameWidth-columns(e.Node)) + e.PortLabel(), ""
}

// nodeRows returns the rows of a node with several ports. A note that applies to all ports appears only in the node's row.
func (t *endpointTable) nodeRows(index int, narrow bool) []row {
	n := t.nodes[index]
	uniform := n.IsUniform()
	name := n.Name()
	if t.brief {
		name = fmt.Sprintf("%s (%d ports)", name, len(n))
	}
	rows := []row{t.row(name, n, t.noteOfNode(index))}
	for i, e := range n {
		if t.brief && (uniform || !isNoteworthy(e)) {
			continue
		}
		label, rest, note := e.PortLabel(), "", ""
		if narrow {
			label, rest = e.Address, e.OwnName()
		}
		if !uniform {
			note = stateNote(&e, t.now)
		}
		rows = append(rows, t.row(portIndent+label, n[i:i+1], sentence(rest, note, t.details(&e))))
	}
	return rows
}

func (t *endpointTable) row(label string, n admin.Node, note string) row {
	state := n[0].State
	if counts := countStates(n); len(counts) > 1 {
		state, note = "mixed", strings.Join(counts, ", ")
	}
	return row{cells: append([]string{label, string(state)}, t.figures(n)...), note: note, style: styleOf(state)}
}

// countStates returns a text such as "2 up" for each state that a port of the node has, the worst last.
func countStates(n admin.Node) (texts []string) {
	counts := make(map[admin.State]int)
	for _, e := range n {
		counts[e.State]++
	}
	for _, state := range slices.Backward(admin.States()) {
		if counts[state] > 0 {
			texts = append(texts, fmt.Sprintf("%d %s", counts[state], state))
		}
	}
	return texts
}

// noteOfNode explains the state that all ports of a node have. If an earlier node is down for the same cause, it only refers to that one.
func (t *endpointTable) noteOfNode(index int) string {
	n := t.nodes[index]
	if !n.IsUniform() {
		return ""
	}
	if n.Name() != "" && n[0].State == admin.Down {
		for _, earlier := range t.nodes[:index] {
			if earlier.Name() != "" && earlier[0].IsLike(&n[0]) && earlier.IsUniform() {
				return "like " + earlier.Name()
			}
		}
	}
	return stateNote(&n[0], t.now)
}

func (t *endpointTable) details(e *admin.Endpoint) string {
	if t.brief {
		return ""
	}
	return provider(e.Provider)
}

// stateNote says why an endpoint has its state, and whether one that is draining responds.
func stateNote(e *admin.Endpoint, now time.Time) string {
	lasted := ""
	if !e.DownSince.IsZero() {
		lasted = "for " + age(now.Sub(e.DownSince))
	}
	if e.State != admin.Draining {
		return sentence(lasted, e.Reason)
	}
	health := map[admin.State]string{admin.Up: "responds", admin.Down: strings.TrimSpace("not responding " + lasted)}[e.Health]
	return sentence(cmp.Or(health, "not checked"), e.Reason)
}

// notReachedNote explains the state "unknown" once for an upstream, if an endpoint has that state without a reason.
func notReachedNote(u admin.Upstream) string {
	if slices.ContainsFunc(u.Endpoints, func(e admin.Endpoint) bool { return e.State == admin.Unknown && e.Reason == "" }) {
		return "unknown: not reached yet"
	}
	return ""
}

func styleOf(s admin.State) string {
	switch s {
	case admin.Down:
		return styleBad
	case admin.Withheld:
		return styleWarn
	case admin.Draining, admin.Absent:
		return styleDrain
	}
	return ""
}

// total adds up a figure of the ports of a node.
func total[N int64 | uint64 | float64](n admin.Node, figure func(admin.Endpoint) N) (sum N) {
	for _, e := range n {
		sum += figure(e)
	}
	return sum
}
