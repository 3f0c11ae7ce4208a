package terminal

import (
	"io"
	"strings"
	"time"

	"github.com/mqedge/mqedge/discovery/gossip"
)

// RenderMembers writes the members as plain text for a screen of the given width; 0 means 80 columns.
func RenderMembers(w io.Writer, members []gossip.Member, now time.Time, width int) error {
	if width <= 0 {
		width = defaultWidth
	}
	p := page{width: width}
	if len(members) == 0 {
		p.line(0, "no members: the configuration has no gossip section")
	} else {
		p.members(members, now)
	}
	_, err := io.WriteString(w, strings.TrimPrefix(p.text.String(), "\n"))
	return err
}

func (p *page) members(members []gossip.Member, now time.Time) {
	if len(members) == 0 {
		return
	}
	rows := []row{{cells: []string{"MEMBER", "ADDRESS", "STATE", ">FOR"}}}
	for _, m := range members {
		state := "alive"
		switch {
		case m.Left:
			state = "left"
		case !m.Alive:
			state = "silent"
		}
		note := ""
		if m.Self {
			note = "this process"
		}
		rows = append(rows, row{cells: []string{m.Host, m.Addr.String(), state, age(now.Sub(m.Since))}, note: note})
	}
	p.table(rows)
}
