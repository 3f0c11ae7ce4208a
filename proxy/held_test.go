package proxy

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reach"
)

// publication is a PUBLISH with that many bytes of payload, followed by DISCONNECT.
func publication(payload int) []byte {
	return append(testmqtt.Packet(0x30, testmqtt.String("t"), bytes.Repeat([]byte("m"), payload)), 0xe0, 0)
}

func TestADeviceNeedNotWaitForItsConnack(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		for name, payload := range map[string]int{"small": 4, "large": 3 << 20} {
			e := newEndpoint(t, nil)
			s := settings(MQTT)
			secure(s)
			r := newRig(t, s, e.addr)
			device := enter(r.dial(t))
			hello, message := testmqtt.Connect("device", 60), publication(payload)
			begin := message[:min(len(message), 60_000)] // what the kernel takes while nobody reads it
			send(t, device, hello)
			server := e.next(t)
			receive(t, server, len(hello))
			send(t, device, begin)
			if payload == 4 {
				device.Close()
			}
			send(t, server, connack)
			if payload != 4 {
				send(t, device, message[len(begin):])
				device.Close()
			}
			if got, err := io.ReadAll(server); err != nil || !bytes.Equal(got, message) {
				t.Errorf("%s: the endpoint got %d bytes, want %d: %v", name, len(got), len(message), err)
			}
			server.Close()
			if got := r.lines(t, 1)[0]; got.Status != 200 || got.BytesReceived != len(hello)+len(message) || got.UpstreamSent != got.BytesReceived {
				t.Errorf("%s: access log: %+v", name, got)
			}
			r.wantMessages(t, 1, 0)
		}
	})
}

func TestADeviceThatKeepsSendingGetsItsConnack(t *testing.T) {
	t.Parallel()
	small := testmqtt.Packet(0x30, testmqtt.String("t"), []byte("42"))
	for name, c := range map[string]struct{ first, repeated []byte }{
		"messages":              {small, small},
		"one endless message":   {publication(1 << 20)[:10], []byte("m")},
		"a part of one message": {publication(100)[:10], nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newEndpoint(t, nil)
			r := prepareRig(t, "127.0.0.1:0", settings(MQTT), e.addr)
			r.maxConnackDelay = maxConnackDelay
			r.serve()
			device, hello := r.dial(t), testmqtt.Connect("device", 60)
			send(t, device, append(bytes.Clone(hello), c.first...))
			server := e.next(t)
			receive(t, server, len(hello))
			send(t, server, connack)
			go func() { // It ends when the test closes the device.
				for range time.Tick(connackDelay / 20) {
					if _, err := device.Write(c.repeated); err != nil {
						return
					}
				}
			}()
			receiveText(t, device, string(connack))
		})
	}
}

func TestAMessageReachesOnlyTheEndpointThatAccepts(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		got := make(chan []byte, 2)
		answering := func(code byte) func(*net.TCPConn) {
			return func(c *net.TCPConn) {
				connect, first, _ := mqtt.ReadConnect(c, nil, 1<<16)
				c.Write(connackOf(5, code))
				rest, _ := io.ReadAll(c)
				got <- append(first, rest...)[connect.Size:]
			}
		}
		a, b := newEndpoint(t, answering(mqtt.ServerUnavailable)), newEndpoint(t, answering(0))
		s := inOrder(settings(MQTT), a.addr, b.addr)
		secure(s)
		r := newRig(t, s)
		device := enter(r.dial(t))
		message := publication(4)
		send(t, device, append(bytes.Clone(connects("device")["5"]), message...))
		receive(t, device, 5)
		device.Close()
		if first, second := <-got, <-got; len(first) != 0 || !bytes.Equal(second, message) {
			t.Errorf("the endpoint that declined got %q, the other %q", first, second)
		}
	})
}

func TestWhatFollowsIsDroppedIfTheClientIsRefused(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	r := newRig(t, settings(MQTT), e.addr)
	client := r.dial(t)
	hello := testmqtt.Connect("device", 60)
	send(t, client, append(bytes.Clone(hello), publication(4)...))
	server := e.next(t)
	receive(t, server, len(hello))
	send(t, server, connackOf(4, 5))
	receiveText(t, client, string(connackOf(4, 5)))
	send(t, client, publication(4)) // It would follow a gap.
	client.Close()
	if got := receiveEnd(t, server); len(got) != 0 {
		t.Errorf("the endpoint got %q", got)
	}
}

// A client that has given up may be back already, and the CONNECT of its old connection would close the new one.
func TestAClientThatClosedIsServedOnlyIfItLeftAMessage(t *testing.T) {
	t.Parallel()
	needPeerClosed(t)
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		for name, tt := range map[string]struct {
			after  []byte
			served bool
		}{"nothing": {nil, false}, "DISCONNECT": {[]byte{0xe0, 0}, false}, "a message": {publication(4), true}} {
			closed := make(chan struct{})
			slow := newEndpoint(t, func(c *net.TCPConn) {
				mqtt.ReadConnect(c, nil, 1<<16)
				<-closed
				<-time.After(2 * reach.StaleAfter)
			})
			e := newEndpoint(t, answers(connack))
			s := inOrder(settings(MQTT), slow.addr, e.addr)
			secure(s)
			r := newRig(t, s)
			client := enter(r.dial(t))
			send(t, client, append(testmqtt.Connect("device", 60), tt.after...))
			client.Close()
			close(closed)
			if got := r.lines(t, 1)[0]; (got.Status == 200) != tt.served {
				t.Errorf("after %s: %+v", name, got)
			}
		}
	})
}

func TestADeviceNeedNotWaitForItsConnackOverWebSocket(t *testing.T) {
	t.Parallel()
	hello, message := testmqtt.Connect("device", 60), publication(100_000)
	for name, messages := range map[string][][]byte{
		"a message each":        {hello, message},
		"one message":           {append(bytes.Clone(hello), message...)},
		"a message in the next": {append(bytes.Clone(hello), message[:70_000]...), message[70_000:]},
	} {
		t.Run(name, func(t *testing.T) {
			closed, got := make(chan struct{}), make(chan []byte, 1)
			e := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				upgrader := websocket.Upgrader{Subprotocols: []string{"mqtt"}}
				c, err := upgrader.Upgrade(w, r, nil)
				if err != nil {
					return
				}
				defer c.Close()
				_, all, _ := c.ReadMessage()
				if !bytes.Equal(all, hello) {
					t.Errorf("the first message has %d bytes, want those of CONNECT", len(all))
				}
				<-closed
				c.WriteMessage(websocket.BinaryMessage, connack)
				for err == nil {
					var b []byte
					_, b, err = c.ReadMessage()
					all = append(all, b...)
				}
				got <- all
			}))
			t.Cleanup(e.Close)
			r := newRig(t, settings(MQTTOverWebSocket), e.Listener.Addr().String())
			device := webSocketClient(t, r.dial(t))
			for _, b := range messages {
				must.Succeed(t, device.WriteMessage(websocket.BinaryMessage, b))
			}
			device.Close()
			close(closed)
			if all := <-got; !bytes.Equal(all, append(bytes.Clone(hello), message...)) {
				t.Errorf("the endpoint got %d bytes", len(all))
			}
		})
	}
}

// recordReader reads no more of a TLS connection than it needs, as OpenSSL does. Go's client would read ahead.
type recordReader struct {
	*net.TCPConn
	header [5]byte
	have   int // bytes of the header that were read
	left   int // bytes of the record that were not
}

func (r *recordReader) Read(p []byte) (int, error) {
	if r.left == 0 {
		if r.have == len(r.header) {
			r.have = 0
		}
		n, err := r.TCPConn.Read(p[:min(len(p), len(r.header)-r.have)])
		copy(r.header[r.have:], p[:n])
		if r.have += n; r.have == len(r.header) {
			r.left = int(r.header[3])<<8 | int(r.header[4])
		}
		return n, err
	}
	n, err := r.TCPConn.Read(p[:min(len(p), r.left)])
	r.left -= n
	return n, err
}

// If the session ticket were in the device's socket when it closes, its kernel would discard the rest of the message.
func TestADeviceThatReadsNothingAfterItsHandshakeDeliversItsMessage(t *testing.T) {
	t.Parallel()
	testneed.Linux(t, "event loops")
	for _, auth := range []tls.ClientAuthType{tls.NoClientCert, tls.RequestClientCert} {
		e := newEndpoint(t, nil)
		s := settings(MQTT)
		s.TLS = serverTLS(t)
		s.TLS.ClientAuth = auth
		r := newRig(t, s, e.addr)
		config := clientTLS(t)
		config.ClientSessionCache = tls.NewLRUClientSessionCache(1) // asks for a ticket
		device := tlsClient(t, &recordReader{TCPConn: r.dial(t)}, config)
		hello, message := testmqtt.Connect("device", 60), publication(3<<20)
		send(t, device, hello)
		server := e.next(t)
		receive(t, server, len(hello))
		send(t, device, message[:10_000])
		send(t, server, connack)
		send(t, device, message[10_000:])
		device.Close()
		if got, err := io.ReadAll(server); err != nil || !bytes.Equal(got, message) {
			t.Errorf("%v: the endpoint got %d bytes, want %d: %v", auth, len(got), len(message), err)
		}
		server.Close()
	}
}

func TestASessionWithADelayedTicketResumes(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, broker)
	s := settings(MQTT)
	s.TLS = serverTLS(t)
	s.TLS.SetSessionTicketKeys([][32]byte{{1}})
	r := newRig(t, s, e.addr)
	config := clientTLS(t)
	config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	for i := range 3 {
		client := tlsClient(t, r.dial(t), config)
		if client.ConnectionState().DidResume != (i > 0) {
			t.Errorf("handshake %d: resumed %v", i, i == 0)
		}
		send(t, client, testmqtt.Connect("device", 60))
		receiveText(t, client, string(connack))
		client.Close()
	}
}
