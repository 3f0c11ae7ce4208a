package report

import (
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/bench/stats"
	"github.com/mqedge/mqedge/internal/safetext"
)

// Sizes of the chart in pixels. They leave room for text, since its size depends on the available sans-serif font.
const (
	chartMargin = 16
	panelWidth  = 440
	panelGap    = 24
	panelHead   = 44 // name and title
	panelFoot   = 18
	rowHeight   = 20
	barHeight   = 11
	minLabel    = 120
	labelChar   = 7
	valueWidth  = 64
	footLine    = 16
	footChars   = 140
)

// gray is readable on white and on black, because the chart has no background.
const gray = "#767676"

// SVG draws a bar chart for each scenario with values.
func (r Report) SVG(w io.Writer) error {
	drawn := slices.DeleteFunc(slices.Clone(r.Scenarios), func(s Scenario) bool { return s.scale() == 0 })
	var b strings.Builder
	y := chartMargin
	for pair := range slices.Chunk(drawn, 2) {
		height := 0
		for i, s := range pair {
			s.panel(&b, chartMargin+i*(panelWidth+panelGap), y)
			height = max(height, panelHead+rowHeight*len(s.Rows)+panelFoot)
		}
		y += height
	}
	for _, line := range r.footer() {
		y += footLine
		text(&b, chartMargin, y, "", safetext.Truncate(line, footChars-1))
	}
	width, height := 2*(chartMargin+panelWidth)+panelGap, y+chartMargin
	_, err := fmt.Fprintf(w, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %d %d" font-family="system-ui, 'DejaVu Sans', Arial, sans-serif" font-size="11" fill="%s">
<title>What a proxy costs: less is better, unless a title says otherwise</title>
%s</svg>
`, width, height, width, height, gray, b.String())
	return err
}

func (s Scenario) panel(b *strings.Builder, x, y int) {
	text(b, x, y+14, `font-weight="bold" font-size="13"`, s.Name)
	text(b, x, y+30, "", s.Title+", "+s.Unit)
	scale, labelWidth := s.scale(), s.labelWidth()
	barsWidth := float64(panelWidth - labelWidth - valueWidth)
	at := func(v float64) float64 { return float64(x+labelWidth) + v/scale*barsWidth }
	for i, row := range s.Rows {
		top := y + panelHead + i*rowHeight
		middle, baseline := float64(top)+barHeight/2.0, top+barHeight-1
		weight := ""
		if !row.isReference() {
			weight = ` font-weight="bold"`
		}
		text(b, x+labelWidth-8, baseline, `text-anchor="end"`+weight, row.Peer)
		sum := stats.Summarize(row.values())
		if sum.N == 0 {
			text(b, x+labelWidth, baseline, weight, "no figure")
			continue
		}
		color := row.color()
		fmt.Fprintf(b, `<rect x="%d" y="%d" width="%.1f" height="%d" fill="%s" fill-opacity="0.5"/>`+"\n",
			x+labelWidth, top, at(sum.Median)-at(0), barHeight, color)
		fmt.Fprintf(b, `<path d="M%.1f %.1fH%.1fM%.1f %.1fv6M%.1f %.1fv6" stroke="%s" stroke-width="1.5" fill="none"/>`+"\n",
			at(sum.Min), middle, at(sum.Max), at(sum.Min), middle-3, at(sum.Max), middle-3, color)
		text(b, int(at(sum.Max))+8, baseline, strings.TrimSpace(weight), figure(sum.Median))
	}
}

// labelWidth returns the width for the longest name of a peer. The bars keep at least a quarter of the panel.
func (s Scenario) labelWidth() int {
	width := minLabel
	for _, row := range s.Rows {
		width = max(width, labelChar*len(row.Peer))
	}
	return min(width, panelWidth*3/4-valueWidth)
}

// scale returns the largest value, or 0 without values.
func (s Scenario) scale() (largest float64) {
	for _, row := range s.Rows {
		largest = max(largest, stats.Summarize(row.values()).Max)
	}
	return largest
}

func (r Row) color() string {
	switch {
	case r.Family == "nginx":
		return "#3d9a5f"
	case r.Family == "haproxy":
		return "#4f86c6"
	case r.program() == "nginx":
		return "#8f9a1f"
	case r.program() == "haproxy":
		return "#9467bd"
	default:
		return "#d9722e"
	}
}

func (r Report) footer() []string {
	lines := []string{"Bar: median over rounds; line: smallest to largest; less is better, unless a title says otherwise.", r.Host.String()}
	for _, name := range slices.Sorted(maps.Keys(r.Peers)) {
		lines = append(lines, name+": "+r.Peers[name])
	}
	return lines
}

func text(b *strings.Builder, x, y int, attributes, content string) {
	fmt.Fprintf(b, `<text x="%d" y="%d" %s>`, x, y, attributes)
	_ = xml.EscapeText(b, []byte(content)) // a strings.Builder returns no errors
	b.WriteString("</text>\n")
}

// figure formats a value with three significant digits.
func figure(v float64) string {
	decimals := 2 - int(math.Floor(math.Log10(max(v, 0.01))))
	return fmt.Sprintf("%.*f", min(max(decimals, 0), 3), v)
}
