package terminal

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/proxy/reconnect"
)

// maxSources is how many sources of a client id are shown.
const maxSources = 4

// RenderReconnects writes client ids that reconnect unusually often for a screen of the given width; 0 means 80 columns.
func RenderReconnects(w io.Writer, report reconnect.Report, now time.Time, width int) error {
	p := page{width: cmp.Or(max(width, 0), defaultWidth)}
	for _, c := range report.Clients {
		p.reconnectingClient(&c, now)
		p.text.WriteByte('\n')
	}
	p.line(0, countReconnects(report))
	if report.Incomplete {
		p.line(0, "The list is incomplete, because more client ids reconnect often than mqedge can track.")
	}
	p.reconnectingAddresses(report, now)
	_, err := io.WriteString(w, p.text.String())
	return err
}

func (p *page) reconnectingClient(c *reconnect.Client, now time.Time) {
	p.text.WriteString(visible(c.ID()) + "\n") // It is not wrapped, so that its spaces stay and it can be copied.
	p.line(4, fmt.Sprintf("%s in upstream %s: %s connections in %s, the last %s ago",
		c.Pattern, c.Upstream, numtext.Grouped(c.Count), age(max(c.Time.Sub(c.First), time.Second)), age(now.Sub(c.Time))))
	shown, widest := c.Sources[:min(len(c.Sources), maxSources)], 0
	for _, s := range shown {
		widest = max(widest, len(s.Address.String()))
	}
	for _, s := range shown {
		p.hanging(fmt.Sprintf("    from %-*s  ", widest, s.Address), describeOrigin(s.Origin))
	}
	if more := len(c.Sources) - len(shown); more > 0 {
		p.line(4, fmt.Sprintf("and %d more, which --json shows", more))
	}
	if len(c.Nodes) > 0 {
		p.hanging("    on ", visible(strings.Join(c.Nodes, ", ")))
	}
	p.line(4, c.Explanation)
}

func (p *page) reconnectingAddresses(report reconnect.Report, now time.Time) {
	if len(report.Addresses) == 0 {
		return
	}
	for _, a := range report.Addresses {
		p.text.WriteString("\n" + a.Address.String() + "\n")
		p.line(4, fmt.Sprintf("%s short connections in %s, the last %s ago",
			numtext.Grouped(a.Count), age(max(a.Time.Sub(a.First), time.Second)), age(now.Sub(a.Time))))
		p.line(4, "for example: "+describeOrigin(a.Origin))
	}
	p.text.WriteByte('\n')
	p.line(0, numtext.Count(report.TotalAddresses, "address")+" made many short connections with changing client ids. "+
		"That may be a device that loops with random ids, or many devices behind a NAT that each connect briefly.")
	if len(report.Addresses) < report.TotalAddresses {
		p.line(0, "Raise --limit to see all addresses.")
	}
}

// describeOrigin returns what helps to find a device, besides its address.
func describeOrigin(o reconnect.Origin) string {
	var parts []string
	if o.CommonName != "" {
		parts = append(parts, "certificate "+visible(o.CommonName))
	}
	if o.Username != "" {
		parts = append(parts, "user "+visible(o.Username))
	}
	return strings.Join(append(parts, "listener "+o.Listener, "MQTT "+o.Version, "keepalive "+strconv.Itoa(int(o.KeepAlive))+"s"), ", ")
}

func countReconnects(report reconnect.Report) string {
	const what = " reconnected unusually often on this edge in the last hour"
	switch shown := len(report.Clients); {
	case shown < report.Total:
		return fmt.Sprintf("Showing %s of %s client ids that%s.", numtext.Grouped(shown), numtext.Grouped(report.Total), what)
	case shown == 0:
		return fmt.Sprintf("No matching client id%s (%d times within %.0f minutes).", what, reconnect.Threshold, reconnect.Window.Minutes())
	case shown == 1:
		return "1 client id" + what + "."
	default:
		return numtext.Grouped(shown) + " client ids" + what + "."
	}
}

// reconnectingText is the line of status and top that points to the command.
func reconnectingText(n int) string {
	if n == 1 {
		return "1 client id reconnects unusually often: see mqedge reconnects"
	}
	return numtext.Grouped(n) + " client ids reconnect unusually often: see mqedge reconnects"
}
