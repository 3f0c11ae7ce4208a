package terminal

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/proxy/refused"
)

// RenderRefused writes the result of a query for clients that were not served, as a table for a screen of the given width; 0 means 80 columns.
func RenderRefused(w io.Writer, query admin.RefusedQuery, list admin.RefusedList, now time.Time, width int) error {
	if width <= 0 {
		width = defaultWidth
	}
	p := page{width: width}
	rows := []row{{cells: []string{">AGO", ">TIMES", "ADDRESS", "CLIENT ID", "LISTENER", "REASON"}}}
	for _, e := range list.Refused {
		rows = append(rows, row{
			cells: []string{
				age(now.Sub(e.Time)), strconv.FormatUint(e.Count, 10), e.Address.String(), orDash(keepEnd(visible(e.ID()), widestClientID)), e.Listener, e.Reason,
			},
			note: sentence(e.Error, e.Remedy) + circumstances(&e),
		})
	}
	if len(list.Refused) > 0 {
		p.table(rows)
		p.text.WriteByte('\n')
	}
	p.line(0, countRefused(query, list)+fromAddresses(list))
	if note := refusedWithoutID(query, list); note != "" {
		p.line(0, note)
	}
	p.unseenLogins(list.TCPListeners)
	return p.write(w)
}

// unseenLogins says which listeners cannot tell whether a broker refuses their clients.
func (p *page) unseenLogins(listeners []string) {
	if len(listeners) == 0 {
		return
	}
	subject := "Listener " + visible(listeners[0]) + " has"
	if len(listeners) > 1 {
		subject = "Listeners " + visible(strings.Join(listeners, ", ")) + " have"
	}
	p.line(0, subject+" protocol tcp, so mqedge cannot see logins there, or whether a broker refuses them. Read the broker's log, "+
		"or set protocol to mqtt or mqtt_ws unless TLS ends at the broker.")
}

// circumstances returns what may help to find the device.
func circumstances(e *refused.Entry) string {
	var parts []string
	for _, part := range []struct{ what, value string }{
		{"certificate of ", e.CommonName}, {"user name ", e.Username}, {"server name ", e.ServerName}, {"TLS ", e.TLSVersion}, {"node ", e.Node},
	} {
		if part.value != "" {
			parts = append(parts, part.what+visible(part.value))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

// refusedWithoutID explains what a search for a value of the CONNECT packet cannot find, or returns "".
func refusedWithoutID(query admin.RefusedQuery, list admin.RefusedList) string {
	const advice = "A client that fails before its CONNECT packet is read has no known id or user name. Search with --address."
	whose := "these clients"
	if query.ClientID != "" {
		whose = "this client"
	}
	if n := list.Unidentified; n != nil && *n > 0 {
		return numtext.Count(*n, "refusal") + " without a client id may belong to " + whose + ". " + advice
	}
	return ""
}

func countRefused(query admin.RefusedQuery, list admin.RefusedList) string {
	switch shown := len(list.Refused); {
	case shown < list.Total:
		return fmt.Sprintf("showing the latest %s of %s clients that were not served", numtext.Grouped(shown), numtext.Grouped(list.Total))
	case shown == 1:
		return "1 client was not served"
	case shown == 0 && query != admin.RefusedQuery{Limit: query.Limit}:
		return "none of the refusals that this edge remembers matches"
	case shown == 0 && len(list.TCPListeners) > 0:
		return "mqedge has seen no refusals"
	case shown == 0:
		return "no clients were refused"
	default:
		return numtext.Grouped(shown) + " clients were not served"
	}
}

// fromAddresses qualifies the number of clients, because one device with random ids counts as many.
func fromAddresses(list admin.RefusedList) string {
	if list.Total <= 1 || list.Addresses == 0 {
		return ""
	}
	return ", from " + numtext.Count(list.Addresses, "address")
}
