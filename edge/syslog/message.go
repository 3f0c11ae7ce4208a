package syslog

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"
)

const (
	// maxFrame is rsyslog's default limit. It reads the rest of a longer message as another one, which a client could use to forge lines.
	maxFrame = 8096
	// MaxText is the size of a text that fits into a frame with any header: a host name has up to 255 bytes, and a tag up to 48.
	MaxText = maxFrame - 416
)

// Message is one line of a log.
type Message struct {
	Time  time.Time
	Level slog.Level
	Text  []byte // Without a line break. What exceeds MaxText is cut off, so the caller should shorten it in a way that suits its format.
}

// facilities are in the order of their numbers in RFC 5424 section 6.2.1.
const facilities = "kern user mail daemon auth syslog lpr news uucp cron authpriv ftp ntp audit alert clock " +
	"local0 local1 local2 local3 local4 local5 local6 local7"

func facilityNumber(name string) int { return slices.Index(strings.Fields(facilities), name) }

// severity returns the number of a level in RFC 5424 section 6.2.1.
func severity(level slog.Level) int {
	switch {
	case level >= slog.LevelError:
		return 3
	case level >= slog.LevelWarn:
		return 4
	case level >= slog.LevelInfo:
		return 6
	}
	return 7
}

// encode returns a message with its header.
func (w *Writer) encode(m Message) []byte {
	if len(m.Text) > MaxText {
		m.Text = bytes.ToValidUTF8(m.Text[:MaxText], nil)
	}
	o, priority := w.options, w.facility*8+severity(m.Level)
	switch {
	case !o.RFC3164:
		const microseconds = "2006-01-02T15:04:05.000000Z07:00"
		return fmt.Appendf(nil, "<%d>1 %s %s %s %d %s - %s", priority, m.Time.Format(microseconds), w.host, o.Tag, w.pid, o.MessageID, m.Text)
	case o.Network == "unix": // a local server would take the name of the host for the tag
		return fmt.Appendf(nil, "<%d>%s %s[%d]: %s", priority, m.Time.Format(time.Stamp), o.Tag, w.pid, m.Text)
	}
	return fmt.Appendf(nil, "<%d>%s %s %s[%d]: %s", priority, m.Time.Format(time.Stamp), w.host, o.Tag, w.pid, m.Text)
}

// frame marks where a message ends in a stream. Of the two ways in RFC 6587 section 3.4, older servers know only the line break.
func (w *Writer) frame(message []byte) []byte {
	if w.options.Network == "tcp" && !w.options.RFC3164 {
		return fmt.Appendf(nil, "%d %s", len(message), message)
	}
	return append(message, '\n')
}
