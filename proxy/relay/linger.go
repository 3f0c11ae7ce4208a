package relay

import (
	"net"
	"time"
)

const (
	// MaxLinger is how long [Linger] reads at most, and lingerSilence how long it waits for more. They are the defaults of lingering_time and
	// lingering_timeout in nginx.
	MaxLinger     = 30 * time.Second
	lingerSilence = 5 * time.Second
)

// Linger half-closes c, and discards its input until the peer closes or the time is up. Closing a socket that still receives makes the
// kernel reset the connection. A peer that sends its whole request before it reads would then never see the response (RFC 9112 section
// 9.6).
//
// c is a connection that is being set up, or that [Independent] has returned. Afterwards the caller may only close it.
// TLS records are not decrypted, so the peer cannot increase the memory use.
func Linger(c net.Conn) {
	conn, ok := transportOf(c)
	if !ok {
		return
	}
	HalfClose(c)
	discard := conn.socket.discard
	if !conn.inLoop() {
		tcp := conn.tcp
		buf := make([]byte, 4<<10)
		discard = func() error {
			_, err := tcp.Read(buf)
			return err
		}
	}
	for deadline := time.Now().Add(MaxLinger); time.Now().Before(deadline); {
		conn.SetReadDeadline(time.Now().Add(min(lingerSilence, time.Until(deadline))))
		if discard() != nil {
			return
		}
	}
}
