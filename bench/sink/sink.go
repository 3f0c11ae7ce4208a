package sink

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"github.com/pires/go-proxyproto"

	"github.com/mqedge/mqedge/bench/bulk"
	"github.com/mqedge/mqedge/bench/endpoints"
	"github.com/mqedge/mqedge/bench/mqtt"
	"github.com/mqedge/mqedge/bench/ws"
)

// BroadcastTopic is the topic of messages that the sink sends to all its clients.
const BroadcastTopic = "all"

// OneWayTopic is the topic of messages that the sink only counts, within two seconds.
const OneWayTopic = "none"

// Stats are the counters of the sink.
type Stats struct {
	Open          int   `json:"open"`           // connections now
	Connections   int64 `json:"connections"`    // that sent a CONNECT
	WithoutHeader int64 `json:"without_header"` // of these, those without a PROXY header
	Publishes     int64 `json:"publishes"`
	Malformed     int64 `json:"malformed"` // connections closed because of invalid MQTT or an invalid header
}

// Sink is a set of listening endpoints.
type Sink struct {
	*endpoints.Set

	connections, withoutHeader, publishes, malformed atomic.Int64

	clients sync.Map // the keys are the net.Conn that have sent CONNECT
}

// Listen opens the addresses and serves them until Close.
func Listen(addrs ...string) (s *Sink, err error) {
	s = new(Sink)
	if s.Set, err = endpoints.Listen(func(_ int, c net.Conn) { s.serve(&lazyConn{TCPConn: c.(*net.TCPConn)}) }, addrs...); err != nil {
		return nil, fmt.Errorf("sink: %w", err)
	}
	return s, nil
}

// Stats may be called at any time.
func (s *Sink) Stats() Stats {
	return Stats{
		Open:          s.Open(),
		Connections:   s.connections.Load(),
		WithoutHeader: s.withoutHeader.Load(),
		Publishes:     s.publishes.Load(),
		Malformed:     s.malformed.Load(),
	}
}

func (s *Sink) serve(tcp *lazyConn) {
	var c net.Conn = tcp
	r := bufio.NewReader(c)
	_, err := proxyproto.Read(r)
	headless := errors.Is(err, proxyproto.ErrNoProxyProtocol)
	if err != nil && !headless {
		s.count(err)
		return
	}
	if ws.Requested(r) {
		if c, err = ws.Accept(tcp, r); err != nil {
			s.count(err)
			return
		}
		r = bufio.NewReader(c)
	}
	if _, err := mqtt.NewReader(r).Expect(mqtt.Connect); err != nil {
		s.count(err)
		return
	}
	s.connections.Add(1)
	if headless {
		s.withoutHeader.Add(1)
	}
	s.clients.Store(c, nil)
	defer s.clients.Delete(c)
	s.count(s.answer(c, r, tcp))
}

// answer writes CONNACK and the answers to all packets to c, which runs over tcp. It uses one write for packets that arrive together.
func (s *Sink) answer(c net.Conn, r *bufio.Reader, tcp *lazyConn) error {
	out := mqtt.AppendConnack(nil)
	packets := mqtt.NewReader(r)
	for {
		if !packets.Buffered() && len(out) > 0 {
			if _, err := c.Write(out); err != nil {
				return err
			}
			out = out[:0]
		}
		p, err := packets.Next()
		if err != nil {
			return err
		}
		switch p.Type() {
		case mqtt.Publish:
			s.publishes.Add(1)
			if string(p.Topic()) == bulk.Topic {
				if _, err := c.Write(out); err != nil {
					return err
				}
				out = out[:0]
				if err := bulk.Answer(p, r, c); err != nil {
					return err
				}
				continue
			}
			if string(p.Topic()) == BroadcastTopic {
				s.broadcast(p.Raw)
				continue
			}
			if string(p.Topic()) == OneWayTopic {
				if err := tcp.beLazy(); err != nil {
					return err
				}
				continue
			}
			qos, id, _, err := p.Publish()
			if err != nil {
				return err
			}
			if qos == 0 {
				out = append(out, p.Raw...)
			} else {
				out = mqtt.AppendPuback(out, id)
			}
		case mqtt.Pingreq:
			out = mqtt.AppendPingresp(out)
		case mqtt.Disconnect: // A broker closes without waiting for the client to do so.
			return io.EOF
		}
	}
}

// broadcast ignores errors, because the clients report a missing message.
func (s *Sink) broadcast(packet []byte) {
	for c := range s.clients.Range {
		_, _ = c.(net.Conn).Write(packet)
	}
}

// count counts connections with invalid data. A connection that just ends, such as a readiness check, is not counted.
func (s *Sink) count(err error) {
	var network net.Error
	ended := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || ws.Ended(err)
	if ended || errors.As(err, &network) {
		return
	}
	s.malformed.Add(1)
}
