package terminal

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/exhook"
)

const defaultWidth = 80

// Render writes the output of `mqedge status` for a screen with the given number of columns; 0 means 80 columns. The output is plain text
// without colour. It has no control characters, even if names or reasons in s contain some.
func Render(w io.Writer, s admin.Status, width int) error {
	if width <= 0 {
		width = defaultWidth
	}
	p := page{width: width}
	p.heading(s)
	p.problems(s)
	p.listeners(s)
	for _, u := range s.Upstreams {
		p.upstream(u, s.Time)
	}
	p.drains(s)
	p.announcements(s.Announced)
	p.members(s.Members, s.Time)
	p.certificates(s.Certificates, s.Time)
	_, err := io.WriteString(w, p.text.String())
	return err
}

func (p *page) heading(s admin.Status) {
	state := "ready"
	switch {
	case !s.Ready:
		state = "NOT READY: " + s.Reason
	case s.Reason != "":
		state = "ready, but " + s.Reason
	}
	name := "mqedge " + s.Version.Version
	if s.Version.Commit != "" {
		name += " (" + s.Version.Commit[:min(len(s.Version.Commit), 12)] + ")"
	}
	p.line(0, fmt.Sprintf("%s, up %s, %s", name, age(s.Time.Sub(s.Version.Started)), state))
	if s.Reconnecting > 0 {
		p.line(0, reconnectingText(s.Reconnecting))
	}
	for i, successor := range s.Successors {
		p.line(0, successorText(successor, i == 0, s.Time))
	}
	if r := latestUpgrade(s); r != nil {
		p.line(0, upgradeText(r, s.Time))
		if why := r.Explanation(); why != "" {
			p.line(4, "could not move: "+why)
		}
	}
}

func (p *page) listeners(s admin.Status) {
	if len(s.Listeners) == 0 {
		return
	}
	rows := []row{{cells: []string{"LISTENER", "ADDRESS", "PROTOCOL", ">ACTIVE", ">ACCEPTED", ">REFUSED"}}}
	for _, l := range s.Listeners {
		protocol := l.Protocol
		if l.TLS {
			protocol += "+tls"
		}
		address, more := first(l.Addresses)
		if more != "" {
			more = "also on " + more
		}
		refused, _ := tally(l.Refused)
		rows = append(rows, row{
			cells: []string{
				l.Name, address, protocol, strconv.Itoa(l.Active), strconv.FormatUint(l.Accepted, 10),
				strconv.FormatUint(refused, 10),
			},
			note: sentence(more, listed("accepts ", l.Accepts), waiting(l.Waiting), refusals(l)),
		})
	}
	p.table(rows)
	for _, l := range s.Listeners {
		p.routes(l, s.Drains.Evictions, s.Time)
	}
}

// refusals summarises everything that `mqedge refused` lists for a listener.
func refusals(l admin.Listener) string {
	var parts []string
	for _, kind := range []struct {
		label  string
		counts map[string]uint64
	}{{"refused: ", l.Refused}, {"CONNACK of the endpoints: ", l.Declined}, {"requests refused: ", l.RefusedRequests}} {
		if n, text := tally(kind.counts); n > 0 {
			parts = append(parts, kind.label+text)
		}
	}
	if l.LastRefusal != "" {
		parts = append(parts, "latest refusal: "+l.LastRefusal)
	}
	if n := l.Requests["5xx"]; n > 0 {
		parts = append(parts, fmt.Sprintf("HTTP responses with a 5xx status: %d", n))
	}
	if l.ClosedEarly > 0 {
		parts = append(parts, fmt.Sprintf("closed early by the endpoint: %d (see mqedge refused)", l.ClosedEarly))
	}
	return sentence(parts...)
}

// waiting returns the note for a listener that has n connections in its queues, or "" if n is 0.
func waiting(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("queued connections: %d", n)
}

func (p *page) upstream(u admin.Upstream, now time.Time) {
	header := row{cells: []string{"UPSTREAM " + u.Name, "STATE", ">WEIGHT", ">ACTIVE", ">CONNECTS", ">FAILURES"}}
	table := endpointTable{header: header, nodes: u.Nodes(), now: now, figures: statusFigures}
	if hasGossipAndOtherSource(u) {
		table.header.cells = append(table.header.cells, "ANNOUNCED")
		table.figures = func(n admin.Node) []string { return append(statusFigures(n), announcedCell(n)) }
	}
	rows := table.rows(p.width)
	rows[0].note = sentence(removedNote(u), discoveryError(u), listed("accepts ", u.Accepts), notReachedNote(u))
	if len(u.Endpoints) == 0 {
		rows[0].note = sentence("no endpoints", rows[0].note)
	}
	p.table(rows)
	if u.ExHook != nil {
		p.queues(u.ExHook.Queues)
		p.exhook(u.ExHook)
	}
}

func statusFigures(n admin.Node) []string {
	return []string{
		fmt.Sprint(total(n, func(e admin.Endpoint) uint64 { return uint64(e.Weight) })),
		fmt.Sprint(total(n, func(e admin.Endpoint) int64 { return e.Connections })),
		fmt.Sprint(total(n, func(e admin.Endpoint) uint64 { return e.ConnectsTotal })),
		fmt.Sprint(total(n, func(e admin.Endpoint) uint64 { return e.FailuresTotal })),
	}
}

// queues writes a table of the queues in which hook calls wait for a hook server. It omits empty queues.
func (p *page) queues(queues []exhook.QueueStatus) {
	rows := []row{{cells: []string{"QUEUE", ">WAITING", ">OLDEST"}}}
	for _, q := range queues {
		if q.Waiting == 0 {
			continue
		}
		r := row{cells: []string{q.Name, strconv.Itoa(q.Waiting), duration(q.OldestSeconds)}}
		if q.Failing {
			r.note = "deliveries are failing"
		}
		rows = append(rows, r)
	}
	if len(rows) > 1 {
		p.table(rows)
	}
}

// exhook writes a table of the EMQX nodes that call hooks through this edge. A node gets a note if the hooks that it calls differ from the
// hooks that the hook servers have registered.
func (p *page) exhook(x *exhook.Status) {
	rows := []row{{cells: []string{"EMQX NODE", "VERSION", "PROTOCOL", ">CALLS"}}}
	drift := make(map[string]string)
	for _, d := range x.Drift {
		drift[d.Node] = sentence(
			listed("does not call these hooks until its exhook is disabled and enabled again (in between, it is withheld or admits every client): ", d.Unknown),
			listed("calls hooks that no hook server has registered: ", d.Unserved))
	}
	for _, n := range x.Nodes {
		rows = append(rows, row{cells: []string{nameOf(n), n.Version, protocolOf(n), strconv.FormatUint(n.Calls, 10)}, note: sentence(hooksOf(n), drift[n.Node])})
	}
	if len(x.Nodes) == 0 {
		rows[0].note = "no EMQX node has called yet"
	}
	p.table(rows)
}

// nameOf returns the name of an EMQX node, or a placeholder, because EMQX 4.3 does not send its name at first.
func nameOf(n exhook.NodeStatus) string { return cmp.Or(n.Node, "(unnamed)") }

// protocolOf returns the ExHook version of a node's calls. If the edge converts the calls, the result names both versions, as in
// "emqx.exhook.v3 as v2".
func protocolOf(n exhook.NodeStatus) string {
	if n.CalledAs == n.Protocol {
		return n.Protocol
	}
	return n.Protocol + " as " + strings.TrimPrefix(n.CalledAs, "emqx.exhook.")
}

// hooksOf describes what is wrong with the hooks of a node, or returns "" if nothing is.
func hooksOf(n exhook.NodeStatus) string {
	switch n.Hooks {
	case exhook.HooksMissing:
		return "RUNS WITHOUT HOOKS and may accept every client: " + n.Reason
	case exhook.HooksPartial:
		return "may not call all hooks: " + n.Reason
	case exhook.HooksUnconfirmed:
		if n.Reason != "" {
			return "hooks unconfirmed: " + n.Reason
		}
		return "has not called a hook yet"
	}
	return ""
}

func listed(what string, items []string) string {
	if len(items) == 0 {
		return ""
	}
	return what + strings.Join(items, ", ")
}

// provider returns the note for a hook server: the EMQX nodes that have loaded it, its hooks, its response time and its problems.
func provider(v *exhook.ProviderStatus) string {
	if v == nil {
		return ""
	}
	loaded := listed("loaded for ", v.Nodes)
	if len(v.Nodes) > maxListed {
		loaded = fmt.Sprintf("loaded for %d nodes", len(v.Nodes))
	}
	took := ""
	if v.Calls > 0 {
		took = fmt.Sprintf("responds in %.1f ms", 1000*v.Seconds)
	}
	failed := ""
	if v.LastError != "" {
		failed = "latest failed call: " + v.LastError
	}
	limited := ""
	if v.Limit > 0 {
		limited = fmt.Sprintf("overloaded, limited to %d calls in flight", v.Limit)
	}
	return sentence(loaded, registered(v.Hooks), took, limited, failed)
}

// maxListed is the maximum number of nodes or hooks that the note of a hook server names. For a longer list, the note shows only the count.
const maxListed = 3

// registered summarises the hooks that a hook server has registered. Each item has the form "emqx.exhook.v3 message.publish (#)". A server
// may register the same hook for several ExHook versions, so the version is dropped and each hook is named once.
func registered(hooks []string) string {
	var names []string
	for _, h := range hooks {
		if _, name, _ := strings.Cut(h, " "); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) > maxListed {
		return fmt.Sprintf("%d hooks (--json lists them)", len(names))
	}
	return listed("hooks: ", names)
}

func (p *page) certificates(certificates []admin.Certificate, now time.Time) {
	if len(certificates) == 0 {
		return
	}
	rows := []row{{cells: []string{"CERTIFICATE", "FOR", ">EXPIRES"}}}
	for _, c := range certificates {
		name, more := first(c.Names)
		if more != "" {
			name += fmt.Sprintf(" +%d", len(c.Names)-1)
		}
		problem := c.Error
		switch {
		case problem != "":
			problem = "ERROR: " + problem
		case c.ChainNotAfter.Before(c.NotAfter):
			problem = "a CA certificate in the file expires before the certificate itself"
		case c.ACME != nil && c.ACME.RenewAt.After(now):
			problem = "will be renewed " + expiry(c.ACME.RenewAt, now)
		}
		rows = append(rows, row{cells: []string{c.CertFile, name, expiry(c.ChainNotAfter, now)}, note: problem})
	}
	p.table(rows)
}

// first splits a list into its first item, for a table cell, and the other items, for the row's note.
func first(all []string) (one, others string) {
	if len(all) == 0 {
		return "-", ""
	}
	return all[0], strings.Join(all[1:], ", ")
}

// tally returns the sum of the counts, and a text that lists them with the largest first, such as "denied 7, no_route 2".
func tally(byReason map[string]uint64) (sum uint64, text string) {
	reasons := slices.SortedFunc(maps.Keys(byReason), func(a, b string) int {
		return cmp.Or(cmp.Compare(byReason[b], byReason[a]), cmp.Compare(a, b))
	})
	var parts []string
	for _, reason := range reasons {
		if n := byReason[reason]; n > 0 {
			sum += n
			parts = append(parts, fmt.Sprintf("%s %d", reason, n))
		}
	}
	return sum, strings.Join(parts, ", ")
}

// sentence joins the parts that are not empty with semicolons.
func sentence(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "; ")
}

func expiry(notAfter, now time.Time) string {
	if notAfter.IsZero() {
		return "-"
	}
	left := notAfter.Sub(now)
	switch {
	case left <= 0:
		return "EXPIRED " + age(-left) + " ago"
	case left < 48*time.Hour:
		return "in " + age(left)
	}
	return fmt.Sprintf("in %d days", int(left.Hours()/24))
}

// age formats a duration with its two largest units, such as 3d4h or 5m12s.
func age(d time.Duration) string {
	d = max(d, 0).Truncate(time.Second)
	days, hours, minutes, seconds := d/(24*time.Hour), d/time.Hour%24, d/time.Minute%60, d/time.Second%60
	switch {
	case days > 0:
		return fmt.Sprintf("%dd%dh", days, hours)
	case hours > 0:
		return fmt.Sprintf("%dh%dm", hours, minutes)
	case minutes > 0:
		return fmt.Sprintf("%dm%ds", minutes, seconds)
	}
	return fmt.Sprintf("%ds", seconds)
}

func discoveryError(u admin.Upstream) string {
	if u.DiscoveryError == "" {
		return ""
	}
	return "cannot watch the pods in Kubernetes: " + u.DiscoveryError
}
