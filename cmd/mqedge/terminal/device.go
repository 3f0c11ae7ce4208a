package terminal

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/proxy/device"
)

// RenderDeviceHistory writes the history of a client id for a screen of the given width. With width 0 it has all columns. It omits the id,
// because a script that searches the output for the id would otherwise conclude that the device is connected.
func RenderDeviceHistory(w io.Writer, report *device.Report, now time.Time, width int) error {
	return historySource{edges: "this edge", subject: "This edge's history"}.render(w, report, now, width)
}

// historySource says where a history comes from.
type historySource struct {
	edges   string // It follows the word "on".
	subject string // It begins a sentence.
}

func (h historySource) render(w io.Writer, report *device.Report, now time.Time, width int) error {
	rows := historyRows(report.Events, now)
	p := page{width: width}
	if width <= 0 {
		p.width = max(fullWidth(rows), defaultWidth)
	}
	reach := age(now.Sub(report.Since))
	if len(report.Events) == 0 {
		p.line(0, h.subject+" reaches back "+reach+", and has nothing about this client id.")
		return p.write(w)
	}
	p.line(0, "Recent history on "+h.edges+", complete for the last "+reach+":")
	p.table(p.fitHistory(rows))
	for diagnosis := range strings.Lines(report.Diagnosis) {
		p.text.WriteByte('\n')
		p.line(0, strings.TrimSpace(diagnosis))
	}
	return p.write(w)
}

// fitHistory makes the table fit the page. The address always stays, because it tells apart the devices that share a client id.
func (p *page) fitHistory(rows []row) []row {
	const minNodeWidth = len("emqx@192.168.100.100")
	if fullWidth(rows) <= p.width {
		return rows
	}
	header := rows[0].cells
	header[slices.Index(header, ">SILENT/KEEPALIVE")] = ">SILENT"
	node, excess := slices.Index(header, "NODE"), fullWidth(rows)-p.width
	for _, r := range rows {
		r.cells[node] = keepEnd(r.cells[node], max(columns(r.cells[node])-excess, minNodeWidth))
	}
	return p.dropColumnsToFit(rows, ">LASTED", "ENDED BY", ">SILENT", "NODE")
}

// historyRows explains only the first of several events in a row that have the same cause.
func historyRows(events []device.Event, now time.Time) []row {
	rows := []row{{cells: []string{">AGO", ">LASTED", "ADDRESS", "NODE", "ENDED BY", "REASON", ">SILENT/KEEPALIVE"}}}
	edges := slices.ContainsFunc(events, func(e device.Event) bool { return e.Edge != "" })
	if edges {
		rows[0].cells = slices.Insert(rows[0].cells, 1, "EDGE")
	}
	previous := ""
	for _, e := range events {
		r := row{cells: historyCells(&e, now)}
		if edges {
			r.cells = slices.Insert(r.cells, 1, e.Edge)
		}
		note := sentence(e.Explanation, e.Remedy)
		if e.Attempts > 1 {
			note += " (" + numtext.Grouped(e.Attempts) + " attempts)"
		}
		if note != previous {
			r.note = note
		}
		previous = note
		rows = append(rows, r)
	}
	return rows
}

func historyCells(e *device.Event, now time.Time) []string {
	lasted, by, why, silence := "-", "("+e.Kind+")", e.Reason, "-"
	if e.Kind != device.Refused {
		lasted = age(time.Duration(e.Lasted * float64(time.Second)).Round(time.Second))
	}
	if e.Kind == device.Ended {
		by, silence = e.EndedBy, fmt.Sprintf("%.0fs/%ds", e.Silence, e.KeepAlive)
	}
	if e.DisconnectCode != nil && e.DisconnectBy == e.EndedBy {
		why = fmt.Sprintf("DISCONNECT 0x%02X", *e.DisconnectCode)
	}
	return []string{age(now.Sub(e.Time)), lasted, e.Address.String(), cmp.Or(e.Node, e.Endpoint, "-"), by, why, silence}
}
