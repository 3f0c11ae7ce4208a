package exchange

import (
	"bufio"
	"fmt"
	"net"
	"net/http"

	"github.com/pires/go-proxyproto"

	"github.com/mqedge/mqedge/bench/endpoints"
	"github.com/mqedge/mqedge/bench/mqtt"
	"github.com/mqedge/mqedge/bench/ws"
)

const socketBuffer = 1024 // bytes; most messages fit

// Broker returns every message to its sender, with the same topic and QoS. It expects a PROXY header before MQTT, but not before WebSocket.
type Broker struct {
	mqtt  *endpoints.Set
	ws    http.Server
	wsTCP net.Listener
}

// Listen opens the addresses for MQTT, and one on loopback for MQTT over WebSocket. End the broker with Close.
func Listen(addrs ...string) (*Broker, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("broker: %w", err)
	}
	b := &Broker{wsTCP: l}
	if b.mqtt, err = endpoints.Listen(func(_ int, c net.Conn) { _ = serveProxied(c) }, addrs...); err != nil {
		_ = l.Close()
		return nil, fmt.Errorf("broker: %w", err)
	}
	b.ws.Handler = http.HandlerFunc(serveWebSocket)
	go func() { _ = b.ws.Serve(l) }()
	return b, nil
}

// Addrs returns the address for WebSocket and then those for MQTT.
func (b *Broker) Addrs() []string {
	return append([]string{b.wsTCP.Addr().String()}, b.mqtt.Addrs()...)
}

// Close closes the addresses and the connections for MQTT. Those for WebSocket end when the client closes them.
func (b *Broker) Close() {
	b.mqtt.Close()
	_ = b.ws.Close()
}

func serveWebSocket(w http.ResponseWriter, r *http.Request) {
	conn, err := ws.Upgrade(w, r)
	if err != nil {
		return // the client has got the reason
	}
	defer conn.Close()
	_ = serve(conn, bufio.NewReaderSize(conn, socketBuffer))
}

func serveProxied(c net.Conn) error {
	r := bufio.NewReaderSize(c, socketBuffer)
	if _, err := proxyproto.Read(r); err != nil {
		return err
	}
	return serve(c, r)
}

// serve returns the messages of a client until the connection ends.
func serve(conn net.Conn, in *bufio.Reader) error {
	packets := mqtt.NewReader(in)
	if err := accept(conn, packets); err != nil {
		return err
	}
	s := newSession(conn)
	for {
		p, err := packets.Next()
		if err != nil {
			return err
		}
		payload, qos, err := s.handle(p)
		if err == nil && payload != nil {
			err = s.publish(string(p.Topic()), qos, payload)
		}
		if err != nil {
			return err
		}
	}
}

// accept answers CONNECT and SUBSCRIBE.
func accept(conn net.Conn, packets *mqtt.Reader) error {
	if _, err := packets.Expect(mqtt.Connect); err != nil {
		return err
	}
	if _, err := conn.Write(mqtt.AppendConnack(nil)); err != nil {
		return err
	}
	p, err := packets.Expect(mqtt.Subscribe)
	if err != nil {
		return err
	}
	id, err := p.ID()
	if err != nil {
		return err
	}
	_, err = conn.Write(mqtt.AppendSuback(nil, id, 2))
	return err
}
