package terminal

import (
	"cmp"
	"io"
	"time"

	"github.com/mqedge/mqedge/discovery/gossip"
)

// RenderMembers writes the members as plain text for a screen of the given width; 0 means 80 columns.
func RenderMembers(w io.Writer, members []gossip.Member, now time.Time, width int) error {
	p := page{width: cmp.Or(max(width, 0), defaultWidth)}
	if len(members) == 0 {
		p.line(0, "no members: the configuration has no gossip section")
	} else {
		p.members(members, now)
	}
	return p.write(w)
}

func (p *page) members(members []gossip.Member, now time.Time) {
	if len(members) == 0 {
		return
	}
	rows := []row{{cells: []string{"MEMBER", "ADDRESS", "STATE", ">FOR"}}}
	for _, m := range members {
		state := "alive"
		switch {
		case m.Stopped:
			state = "stopped"
		case m.Left:
			state = "left"
		case m.Forgotten:
			state = "forgotten"
		case !m.Alive:
			state = "silent"
		}
		note := ""
		if m.Self {
			note = "this process"
		} else if m.EndpointsInUse {
			note = "its endpoints stay in use while they respond"
		}
		rows = append(rows, row{cells: []string{m.Host, m.Addr.String(), state, age(now.Sub(m.Since))}, note: note})
	}
	p.table(rows)
}
