package proxy

import (
	"fmt"
	"io"
	"time"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reach"
)

// Authenticate gives the client an AUTH packet of the endpoint, which begins with b, and the endpoint the client's answer
// (MQTT 5.0 section 4.12). From then on no other endpoint can serve the client.
func (c loginClient) Authenticate(upstream io.ReadWriter, b []byte) error {
	s := c.setup
	f := c.framing().newFollower(c.conn)
	buf := s.scratch.opening[:]
	for {
		_, ok := f.FromServer(b)
		s.client.SetWriteDeadline(time.Now().Add(finalPacketTimeout))
		n, err := s.client.Write(b)
		c.answered += uint32(n)
		c.listener.bytes.ToClient.Add(uint64(n))
		if err != nil {
			return reach.ErrClientLeft
		}
		if f.AtServerBoundary() || !ok {
			break
		}
		if n, err = upstream.Read(buf); err != nil {
			return err
		}
		b = buf[:n]
	}
	b, s.held = s.held, nil
	until, size := time.Now().Add(s.route.ConnackTimeout), 0
	for {
		if len(b) > 0 {
			_, ok := f.FromClient(b)
			if _, err := upstream.Write(b); err != nil || !ok || f.AtClientBoundary() {
				return err
			}
		}
		if size += len(b); size > s.settings.MaxConnectSize {
			return fmt.Errorf("%w: the client's AUTH packet exceeds max_connect_size", mqtt.ErrTooLarge)
		}
		s.client.SetReadDeadline(until)
		n, err := s.client.Read(buf)
		switch {
		case n == 0 && dial.IsTimeout(err):
			return reach.ErrClientSilent
		case n == 0:
			return reach.ErrClientLeft
		}
		c.countReceived(n)
		b = buf[:n]
	}
}
