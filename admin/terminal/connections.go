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

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/proxy"
)

// widestClientID is the width to which client ids are shortened. They may have 65,535 bytes.
const widestClientID = 64

// connectionColumn is a column of the table. On a narrow screen, those with the highest rank are left out.
type connectionColumn struct {
	name  string
	rank  int
	value func(c *proxy.Connection, now time.Time) string
}

var connectionColumns = []connectionColumn{
	{"CLIENT ID", 0, func(c *proxy.Connection, _ time.Time) string { return keepEnd(visible(c.ClientID), widestClientID) }},
	{"ADDRESS", 0, func(c *proxy.Connection, _ time.Time) string { return c.Client.String() }},
	{"LISTENER", 3, func(c *proxy.Connection, _ time.Time) string { return c.Listener }},
	{"ENDPOINT", 0, func(c *proxy.Connection, _ time.Time) string { return cmp.Or(c.Name, c.Endpoint) }},
	{">AGE", 0, func(c *proxy.Connection, now time.Time) string { return age(now.Sub(c.Since)) }},
	{">IN", 4, func(c *proxy.Connection, _ time.Time) string { return size(c.BytesIn) }},
	{">OUT", 4, func(c *proxy.Connection, _ time.Time) string { return size(c.BytesOut) }},
	{">KEEPALIVE", 5, func(c *proxy.Connection, _ time.Time) string { return keepalive(c) }},
	{"MQTT", 1, func(c *proxy.Connection, _ time.Time) string { return c.Version }},
	{"TLS", 1, func(c *proxy.Connection, _ time.Time) string { return c.TLSVersion }},
	{"PROTOCOL", 6, func(c *proxy.Connection, _ time.Time) string { return c.Protocol }},
	{"CIPHER", 7, func(c *proxy.Connection, _ time.Time) string { return c.TLSCipher }},
}

// readable is the width that the text of a column needs at least: an IPv4 address with its port fits.
const readable = 21

// RenderConnections writes a list of connections as a table for a screen of the given width, with as many columns as fit. With width 0
// it has all of them, and shortens only client ids of more than 64 columns. It writes no control characters.
func RenderConnections(w io.Writer, list admin.ConnectionList, now time.Time, width int) error {
	if width <= 0 {
		width = 1 << 20
	}
	p := page{width: width}
	if len(list.Connections) > 0 {
		p.table(connectionRows(list.Connections, now, width))
		p.text.WriteByte('\n')
	}
	p.line(0, count(list))
	_, err := io.WriteString(w, strings.TrimPrefix(p.text.String(), "\n"))
	return err
}

func connectionRows(connections []proxy.Connection, now time.Time, width int) []row {
	shown := slices.Clone(connectionColumns)
	for lowest := len(shown); needed(shown, connections, now) > width && lowest > 0; lowest-- {
		shown = slices.DeleteFunc(shown, func(c connectionColumn) bool { return c.rank >= lowest })
	}
	rows := make([]row, 1+len(connections))
	for _, column := range shown {
		rows[0].cells = append(rows[0].cells, column.name)
		for i := range connections {
			rows[1+i].cells = append(rows[1+i].cells, orDash(column.value(&connections[i], now)))
		}
	}
	return rows
}

// needed returns the width at which all columns can be read.
func needed(shown []connectionColumn, connections []proxy.Connection, now time.Time) int {
	total := -len(gap)
	for _, column := range shown {
		widest := len(strings.TrimPrefix(column.name, ">"))
		for i := range connections {
			widest = max(widest, min(columns(column.value(&connections[i], now)), readable))
		}
		total += len(gap) + widest
	}
	return total
}

func count(list admin.ConnectionList) string {
	shown := len(list.Connections)
	switch {
	case shown < list.Total:
		return fmt.Sprintf("showing %s of %s connections", grouped(shown), grouped(list.Total))
	case shown == 1:
		return "1 connection"
	case shown == 0:
		return "no connections"
	}
	return grouped(shown) + " connections"
}

// keepalive is in seconds.
func keepalive(c *proxy.Connection) string {
	switch {
	case c.Version == "":
		return "-"
	case c.KeepAlive == 0:
		return "none"
	}
	return strconv.Itoa(int(c.KeepAlive)) + "s"
}

// visible formats a client id, which may be any bytes, so that different ones look different. Bytes that do not print are written as in
// $'…' of a shell, so that the text can be passed to other commands.
func visible(s string) string {
	var b strings.Builder
	for len(s) > 0 {
		r, n := utf8.DecodeRuneInString(s)
		switch {
		case r == '\\':
			b.WriteString(`\\`)
		case unicode.IsPrint(r) && (r != utf8.RuneError || n > 1):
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
	if s == "" {
		return "-"
	}
	return s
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

// grouped prints 48210 as 48,210.
func grouped(n int) string {
	s := strconv.Itoa(n)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
