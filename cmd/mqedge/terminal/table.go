package terminal

import (
	"io"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/wordwrap"
)

const (
	gap       = "  " // between columns
	narrowest = 12   // no column is made narrower
)

// page collects the output for a screen of a given width.
type page struct {
	width int
	paint func(style, text string) string // nil = no styles
	text  strings.Builder
}

// row is a line of a table. The note is written after it, or below if it does not fit.
type row struct {
	cells  []string
	note   string
	advice []string // Lines below the row. They are never broken, so that a command in them can be copied.
	style  string
}

// table aligns rows under the first one, the header. A column of numbers has ">" before its header.
func (p *page) table(rows []row) {
	header := rows[0].cells
	widths := make([]int, len(header))
	right := make([]bool, len(header))
	for i, h := range header {
		header[i], right[i] = strings.CutPrefix(h, ">")
	}
	for _, r := range rows {
		for i := range r.cells {
			r.cells[i] = admin.Printable(r.cells[i])
			widths[i] = max(widths[i], columns(r.cells[i]))
		}
	}
	// An overlong name would push the numbers of every row off the screen.
	for sum(widths)+len(gap)*(len(widths)-1) > p.width && slices.Max(widths) > narrowest {
		widths[slices.Index(widths, slices.Max(widths))]--
	}
	p.text.WriteByte('\n')
	for _, r := range rows {
		var line strings.Builder
		for i, cell := range r.cells {
			if i > 0 {
				line.WriteString(gap)
			}
			cell = keepEnd(cell, widths[i])
			pad := strings.Repeat(" ", widths[i]-columns(cell))
			if right[i] {
				line.WriteString(pad + cell)
				continue
			}
			line.WriteString(cell + pad)
		}
		p.lineWithNote(strings.TrimRight(line.String(), " "), admin.Printable(r.note), r.style)
		for _, advice := range r.advice {
			p.lineWithNote("    "+admin.Printable(advice), "", r.style)
		}
	}
}

// dropColumnsToFit removes the named columns, one after the other, until the table fits without shortening a cell.
func (p *page) dropColumnsToFit(rows []row, names ...string) []row {
	for _, name := range names {
		if fullWidth(rows) <= p.width {
			break
		}
		at := slices.Index(rows[0].cells, name)
		if at < 0 {
			continue
		}
		for i := range rows {
			rows[i].cells = slices.Delete(rows[i].cells, at, at+1)
		}
	}
	return rows
}

func fullWidth(rows []row) int {
	total := -len(gap)
	for i, header := range rows[0].cells {
		widest := columns(strings.TrimPrefix(header, ">"))
		for _, r := range rows[1:] {
			widest = max(widest, columns(r.cells[i]))
		}
		total += len(gap) + widest
	}
	return total
}

func (p *page) lineWithNote(line, note, style string) {
	paint := func(s string) string {
		if p.paint == nil {
			return s
		}
		return p.paint(style, KeepStart(s, p.width))
	}
	if note != "" && columns(line)+len(gap)+columns(note) <= p.width {
		p.text.WriteString(paint(line+gap+note) + "\n")
		return
	}
	p.text.WriteString(paint(line) + "\n")
	if note != "" {
		p.line(4, note)
	}
}

// line writes indented text and breaks it between words.
func (p *page) line(indent int, text string) { p.hanging(strings.Repeat(" ", indent), text) }

// hanging writes text after a prefix and breaks it between words. Later lines begin under the text.
func (p *page) hanging(prefix, text string) {
	prefix = admin.Printable(prefix)
	indent := columns(prefix)
	for i, line := range wordwrap.LinesFunc(admin.Printable(text), max(p.width-indent, 20), columns) {
		if i > 0 { // a long path moves to the left, and stays whole
			prefix = strings.Repeat(" ", max(min(indent, p.width-columns(line)), 0))
		}
		p.text.WriteString(strings.TrimRight(prefix+line, " ") + "\n")
	}
}

// Hanging returns text after a prefix, broken between words for a screen of that width. Later lines begin under the text.
func Hanging(prefix, text string, width int) string {
	p := page{width: width}
	p.hanging(prefix, text)
	return p.text.String()
}

func sum(widths []int) int {
	total := 0
	for _, w := range widths {
		total += w
	}
	return total
}

// write writes the page without the empty line that sets off its first table.
func (p *page) write(w io.Writer) error {
	_, err := io.WriteString(w, strings.TrimPrefix(p.text.String(), "\n"))
	return err
}
