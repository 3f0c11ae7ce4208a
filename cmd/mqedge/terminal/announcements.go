package terminal

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mqedge/mqedge/discovery/announce"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/slicesx"
)

func (p *page) announcements(a announce.Status) {
	if len(a.Announcements) > 0 {
		rows := []row{{cells: []string{"ANNOUNCED", "ADDRESS", "STATE", ">WEIGHT", "BY"}}}
		for _, one := range a.Announcements {
			address := strings.TrimSpace(one.Node + " " + one.Address)
			by := "the configuration"
			if one.Container != "" {
				by = "container " + one.Container
			}
			rows = append(rows, row{cells: []string{one.Service, address, one.State, strconv.FormatUint(uint64(one.Weight), 10), by}, note: one.Reason})
		}
		p.table(rows)
	}
	if a.Docker == nil {
		return
	}
	head := row{cells: []string{"CONTAINER", "ANNOUNCED"}}
	switch {
	case !a.Docker.Connected && a.Docker.Error == "":
		head.note = "the Docker Engine at " + a.Docker.Socket + " has not responded yet"
	case !a.Docker.Connected:
		head.note = "the Docker Engine does not answer, so the last known containers stay announced: " + a.Docker.Error
	case len(a.Docker.Containers) == 0:
		head.note = "no container has a label mqedge.service"
	}
	rows := []row{head}
	for _, c := range a.Docker.Containers {
		announced := "no"
		if c.Announced > 0 {
			announced = strconv.Itoa(c.Announced)
		}
		rows = append(rows, row{cells: []string{c.Name, announced}, note: sentence(append([]string{c.Reason}, c.Warnings...)...)})
	}
	p.table(rows)
}

// hasGossipAndOtherSource reports whether an upstream uses gossip, but has endpoints that it would also have without an announcement.
func hasGossipAndOtherSource(u admin.Upstream) bool {
	return slices.ContainsFunc(u.Endpoints, func(e admin.Endpoint) bool { return e.Announcement != "" && e.Source != "gossip" })
}

// announcedCell says whether gossip alone would keep an endpoint, or the ports of a node, in service.
func announcedCell(n admin.Node) string {
	announced := slicesx.Count(n, func(e admin.Endpoint) bool { return e.Announcement == string(admin.Up) })
	switch state := n[0].Announcement; {
	case announced == len(n):
		return "yes"
	case len(n) > 1:
		return fmt.Sprintf("%d of %d", announced, len(n))
	case state == admin.NotAnnounced:
		return "no"
	case state == "":
		return "-"
	default:
		return "as " + state
	}
}
