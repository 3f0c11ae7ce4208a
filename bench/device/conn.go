package device

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
)

// Conn is a connection after its handshake. The client's Finished is sent with the first Write. Reads and writes must not overlap.
type Conn struct {
	net.Conn
	Resumed bool

	hello      *Hello
	records    *bufio.Reader
	in, out    *direction
	resumption []byte // the master secret for tickets
	ticket     []byte // the latest NewSessionTicket message
	unsent     []byte
	unread     []byte
}

// Handshake performs the handshake over tcp, within its deadline.
func (h *Hello) Handshake(tcp net.Conn) (*Conn, error) {
	if _, err := tcp.Write(append([]byte{typeHandshake, 3, 1}, list(h.message)...)); err != nil {
		return nil, err
	}
	c := &Conn{Conn: tcp, hello: h, records: bufio.NewReaderSize(tcp, 2048)}
	_, serverHello, err := c.readRecord()
	if err != nil {
		return nil, err
	}
	share, resumed, err := decodeServerHello(serverHello)
	if err != nil {
		return nil, err
	}
	early := h.early
	if c.Resumed = resumed; !resumed {
		early = extract(nil, nil)
	}
	transcript := sha256.New()
	transcript.Write(h.message)
	transcript.Write(serverHello)
	secret, sum := extract(derive(early, "derived"), share), transcript.Sum(nil)
	c.in, c.out = newDirection(secret, "s hs traffic", sum), newDirection(secret, "c hs traffic", sum)

	flight, err := c.readFlight()
	if err != nil {
		return nil, err
	}
	transcript.Write(flight)
	secret, sum = extract(derive(secret, "derived"), nil), transcript.Sum(nil)
	last := append([]byte{finished, 0, 0, sha256.Size}, verifyData(c.out.secret, sum)...)
	c.unsent = c.out.seal(nil, typeHandshake, last)
	c.in, c.out = newDirection(secret, "s ap traffic", sum), newDirection(secret, "c ap traffic", sum)
	transcript.Write(last)
	c.resumption = expand(secret, "res master", transcript.Sum(nil), sha256.Size)
	return c, nil
}

// readFlight returns the server's encrypted messages up to its Finished.
func (c *Conn) readFlight() (flight []byte, err error) {
	for next := 0; ; {
		_, payload, err := c.readRecord()
		if err != nil {
			return nil, err
		}
		for flight = append(flight, payload...); next+4 <= len(flight); {
			kind, end := flight[next], next+4+int(binary.BigEndian.Uint32(flight[next:])&0xffffff)
			if end > len(flight) {
				break
			}
			if next = end; kind == finished {
				return flight, nil
			}
		}
	}
}

// readRecord returns the next handshake message or application data. An alert is an error.
func (c *Conn) readRecord() (kind byte, payload []byte, err error) {
	header := make([]byte, recordHeader)
	for kind = typeChangeCipherSpec; kind == typeChangeCipherSpec; kind = header[0] {
		if _, err := io.ReadFull(c.records, header); err != nil {
			return 0, nil, err
		}
		payload = make([]byte, binary.BigEndian.Uint16(header[3:]))
		if _, err := io.ReadFull(c.records, payload); err != nil {
			return 0, nil, err
		}
	}
	if kind == typeApplicationData && c.in != nil {
		if payload, err = c.in.aead.Open(payload[:0], c.in.nextNonce(), payload, header); err != nil {
			return 0, nil, err
		}
		if payload = bytes.TrimRight(payload, "\x00"); len(payload) > 0 {
			kind, payload = payload[len(payload)-1], payload[:len(payload)-1]
		}
	}
	if kind != typeHandshake && kind != typeApplicationData {
		return 0, nil, fmt.Errorf("TLS record of type %d: % x", kind, payload)
	}
	return kind, payload, nil
}

func (c *Conn) Read(p []byte) (int, error) {
	for len(c.unread) == 0 {
		kind, payload, err := c.readRecord()
		switch {
		case err != nil:
			return 0, err
		case kind == typeApplicationData:
			c.unread = payload
		case bytes.HasPrefix(payload, []byte{newSessionTicket}):
			c.ticket = payload
		}
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// Write sends p, which must fit into one record.
func (c *Conn) Write(p []byte) (int, error) {
	records := c.out.seal(c.unsent, typeApplicationData, p)
	c.unsent = nil
	if _, err := c.Conn.Write(records); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Resumption returns a hello that resumes this session, or nil if Read has not come across a ticket.
func (c *Conn) Resumption() *Hello {
	nonce, ticket, ok := decodeTicket(c.ticket)
	if !ok {
		return nil
	}
	return c.hello.withTicket(slices.Clone(ticket), expand(c.resumption, "resumption", nonce, sha256.Size))
}
