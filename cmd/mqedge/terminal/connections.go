package terminal

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/served"
)

// widestClientID is the width to which client ids are shortened. They may have 65,535 bytes.
const widestClientID = 64

// RenderConnections writes a list of connections as a table for a screen of the given width, with as many columns as fit. With width 0
// it has all of them, and shortens only client ids of more than 64 columns. It writes no control characters.
func RenderConnections(w io.Writer, list admin.ConnectionList, now time.Time, width int) error {
	if width <= 0 {
		width = 1 << 20
	}
	p := page{width: width}
	hint := ""
	if len(list.Connections) > 0 {
		rows := connectionRows(list.Connections, now)
		if fullWidth(rows) > width {
			hint = "--wide shows all columns in full"
		}
		p.table(p.dropColumnsToFit(rows, optionalColumns(list)...))
		p.text.WriteByte('\n')
	}
	p.line(0, sentence(countConnections(list), hint))
	return p.write(w)
}

// optionalColumns returns the columns in the order in which a narrow screen loses them. A list that is sorted by traffic keeps IN and OUT.
func optionalColumns(list admin.ConnectionList) []string {
	if list.Sort != "" {
		return []string{"CIPHER", "PROTOCOL", "MOVE", "TLS", "MQTT", ">KEEPALIVE", "LISTENER", "NODE", "USER NAME", "IDENTITY"}
	}
	optional := []string{"NODE", "CIPHER", "PROTOCOL", ">KEEPALIVE", ">OUT", ">IN", "LISTENER", "USER NAME", "IDENTITY"}
	if namesEdges := list.Connections[0].Edge != ""; namesEdges {
		optional = append(optional, "MOVE", "TLS", "MQTT")
	}
	return optional
}

// Unidentified explains which connections a filter could not check, or returns "".
func Unidentified(list admin.ConnectionList) string {
	const advice = "mqedge reads no CONNECT packet on tcp listeners or in WebSockets of http listeners, and a new client may not have sent one yet. " +
		"Search with mqedge connections --address."
	if n := list.Unidentified; n != nil && *n > 0 {
		return numtext.Count(*n, "connection") + " without a known client id could not be checked: " + advice
	}
	return ""
}

func connectionRows(connections []proxy.Connection, now time.Time) []row {
	rows := []row{{cells: []string{"CLIENT ID", "ADDRESS", "LISTENER", "ENDPOINT", ">AGE", ">IN", ">OUT", ">KEEPALIVE", "MQTT", "TLS", "PROTOCOL", "CIPHER"}}}
	usernames := slices.ContainsFunc(connections, func(c proxy.Connection) bool { return c.Username != "" })
	if usernames {
		rows[0].cells = append(rows[0].cells, "USER NAME")
	}
	identities := slices.ContainsFunc(connections, func(c proxy.Connection) bool { return c.CommonName != "" })
	if identities {
		rows[0].cells = append(rows[0].cells, "IDENTITY")
	}
	// The column MOVE is only informative if an upstream has `move: live`.
	live := slices.ContainsFunc(connections, func(c proxy.Connection) bool {
		return c.CanMove || c.Obstacle != "" && c.Obstacle != served.NotEnabled && c.Obstacle != served.NotMQTT
	})
	if live {
		rows[0].cells = append(rows[0].cells, "MOVE")
	}
	nodes := slices.ContainsFunc(connections, func(c proxy.Connection) bool { return c.Node != "" })
	if nodes {
		rows[0].cells = append(rows[0].cells, "NODE")
	}
	edges := slices.ContainsFunc(connections, func(c proxy.Connection) bool { return c.Edge != "" })
	if edges {
		rows[0].cells = slices.Insert(rows[0].cells, 1, "EDGE")
	}
	for _, c := range connections {
		cells := []string{
			keepEnd(visible(c.ClientID), widestClientID), c.Client.String(), c.Listener, cmp.Or(c.Name, c.Endpoint), age(now.Sub(c.Since)),
			size(c.BytesIn), size(c.BytesOut), keepaliveCell(&c), c.Version, c.TLSVersion, c.Protocol, c.TLSCipher,
		}
		if usernames {
			cells = append(cells, keepEnd(visible(c.Username), widestClientID))
		}
		if identities {
			cells = append(cells, keepEnd(visible(c.CommonName), widestClientID))
		}
		if live {
			cells = append(cells, cmp.Or(c.Obstacle, "live"))
		}
		if nodes {
			cells = append(cells, c.Node)
		}
		if edges {
			cells = slices.Insert(cells, 1, c.Edge)
		}
		for i := range cells {
			cells[i] = orDash(cells[i])
		}
		rows = append(rows, row{cells: cells})
	}
	return rows
}

func countConnections(list admin.ConnectionList) string {
	shown := len(list.Connections)
	switch {
	case shown < list.Total:
		return fmt.Sprintf("showing %s of %s connections", numtext.Grouped(shown), numtext.Grouped(list.Total))
	case shown == 1:
		return "1 connection"
	case shown == 0:
		return "no connections"
	}
	return numtext.Grouped(shown) + " connections"
}

func keepaliveCell(c *proxy.Connection) string {
	switch {
	case c.Version == "":
		return "-"
	case c.KeepAlive == 0:
		return "none"
	}
	return strconv.Itoa(int(c.KeepAlive)) + "s"
}

// visible formats a client id, which may be any bytes, so that different ones look different. Bytes that do not print are written as in
// $'…' of a shell, so that the text can be passed to other commands. That includes the apostrophe, which would end the quoting.
func visible(s string) string {
	var b strings.Builder
	for len(s) > 0 {
		r, n := utf8.DecodeRuneInString(s)
		switch {
		case r == '\\':
			b.WriteString(`\\`)
		case unicode.IsPrint(r) && r != '\'' && (r != utf8.RuneError || n > 1):
			b.WriteRune(r)
		default:
			for _, c := range []byte(s[:n]) {
				fmt.Fprintf(&b, `\x%02x`, c)
			}
		}
		s = s[n:]
	}
	return b.String()
}

func orDash(s string) string {
	return cmp.Or(s, "-")
}

// size prints bytes in the largest unit that leaves two digits.
func size(n uint64) string {
	const units = "KMGTPE"
	if n < 10<<10 {
		return strconv.FormatUint(n, 10) + "B"
	}
	i := 0
	for n >>= 10; n >= 10<<10; n >>= 10 {
		i++
	}
	return strconv.FormatUint(n, 10) + units[i:i+1] + "iB"
}
