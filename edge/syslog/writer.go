package syslog

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"time"
)

// Options say where messages go, and what their header has. All texts are required.
type Options struct {
	Network   string // udp, tcp or unix
	Address   string // host:port, or the path of a socket
	Facility  string // such as daemon or local0
	Tag       string // APP-NAME of RFC 5424
	MessageID string // tells the logs of a program apart; RFC 3164 has none
	RFC3164   bool   // use the older format in place of RFC 5424
}

// Writer sends messages to one server. It connects when it has one to send, so the server may start later and restart.
//
// Only Close may be called concurrently with other methods.
type Writer struct {
	options  Options
	facility int
	host     string
	pid      int
	open     context.Context // ends with Close
	cancel   context.CancelFunc
	conn     *conn // nil at first, and after an error
}

// New returns a Writer that has not connected yet.
func New(o Options) *Writer {
	host, _ := os.Hostname()
	w := &Writer{options: o, facility: facilityNumber(o.Facility), host: cmp.Or(host, "-"), pid: os.Getpid()}
	w.open, w.cancel = context.WithCancel(context.Background())
	return w
}

// Options returns what New was called with.
func (w *Writer) Options() Options { return w.options }

// Send sends a message. After an error the caller may send it again.
func (w *Writer) Send(m Message) error {
	connected := w.conn != nil
	err := w.send(m)
	if err != nil && connected {
		err = w.send(m) // the server may have restarted
	}
	if err != nil {
		return fmt.Errorf("%w: start the syslog server, or correct syslog.address", err)
	}
	return nil
}

// Write sends each line as a message of level info. It returns the length of the lines that were sent.
func (w *Writer) Write(lines []byte) (n int, err error) {
	for line := range bytes.Lines(lines) {
		if err := w.Send(Message{Time: time.Now(), Level: slog.LevelInfo, Text: bytes.TrimSuffix(line, []byte{'\n'})}); err != nil {
			return n, err
		}
		n += len(line)
	}
	return n, nil
}

// Close closes the connection, and interrupts Send and Write.
func (w *Writer) Close() error {
	w.cancel()
	return nil
}

func (w *Writer) send(m Message) (err error) {
	if w.conn == nil {
		if w.conn, err = dial(w.open, w.options.Network, w.options.Address); err != nil {
			return err
		}
	}
	if w.conn.stream {
		err = w.conn.writeStream(w.frame(w.encode(m)))
	} else {
		err = w.conn.writeDatagram(w.encode(m))
	}
	if err != nil {
		w.conn.close()
		w.conn = nil
	}
	return err
}
