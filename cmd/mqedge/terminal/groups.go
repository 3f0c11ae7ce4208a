package terminal

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/proxy/group"
)

// RenderConnectionGroups writes the largest groups of connections as a table, as [RenderConnections] does.
func RenderConnectionGroups(w io.Writer, g admin.Groups, width int) error {
	p := page{width: cmp.Or(max(width, 0), 1<<20)}
	p.groups(g, "connection")
	return p.write(w)
}

// RenderRefusedGroups writes the largest groups of refused clients as a table, as [RenderRefused] does.
func RenderRefusedGroups(w io.Writer, query admin.RefusedQuery, g admin.Groups, width int) error {
	p := page{width: cmp.Or(max(width, 0), defaultWidth)}
	p.groups(g, "client")
	p.line(0, "These are the refusals that this edge remembers: up to 1,000 for each listener.")
	if note := refusedWithoutID(query, admin.RefusedList{Unidentified: g.Unidentified, Total: g.Total}); note != "" {
		p.line(0, note)
	}
	p.unseenLogins(g.TCPListeners)
	return p.write(w)
}

// groups writes a table and its sum. The noun says what was counted.
func (p *page) groups(g admin.Groups, noun string) {
	if g.Total == 0 {
		p.line(0, "no "+noun+"s")
		return
	}
	header := strings.ToUpper(strings.ReplaceAll(string(g.By), "_", " "))
	if g.By == group.ByUsername {
		header = "USER NAME"
	}
	rows, listed := []row{{cells: []string{header, ">" + strings.ToUpper(noun) + "S", ">SHARE"}}}, 0
	for _, one := range g.Groups {
		listed += one.Count
		share := fmt.Sprintf("%.1f%%", 100*float64(one.Count)/float64(g.Total))
		cells := []string{orDash(keepEnd(visible(one.Text()), widestClientID)), numtext.Grouped(one.Count), share}
		if one.Attempts > 0 {
			cells = append(cells, numtext.Grouped(int(one.Attempts)))
		}
		rows = append(rows, row{cells: cells})
	}
	if len(g.Groups) > 0 {
		if g.Groups[0].Attempts > 0 {
			rows[0].cells = append(rows[0].cells, ">ATTEMPTS")
		}
		appendNodes(rows, g.Groups)
		p.table(rows)
		p.text.WriteByte('\n')
	}
	if listed == g.Total {
		p.line(0, numtext.Count(g.Total, noun)+" in "+numtext.Count(len(g.Groups), "group"))
		return
	}
	p.line(0, fmt.Sprintf("%s; not shown: %s, in groups of at most %s", numtext.Count(g.Total, noun), numtext.Grouped(g.Total-listed), numtext.Grouped(g.MaxUnlisted)))
}

// appendNodes adds a column if any group has a node. It is the last one, because scripts may read the others by their positions.
func appendNodes(rows []row, groups []group.Group) {
	if !slices.ContainsFunc(groups, func(g group.Group) bool { return len(g.Nodes) > 0 }) {
		return
	}
	rows[0].cells = append(rows[0].cells, "NODE")
	for i, g := range groups {
		rows[i+1].cells = append(rows[i+1].cells, orDash(strings.Join(g.Nodes, ",")))
	}
}
