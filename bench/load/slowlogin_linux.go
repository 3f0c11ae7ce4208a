package load

import (
	"net"
	"time"
)

// loginWrites is how often a device writes during a login with TLS 1.3: ClientHello, Finished and CONNECT.
const loginWrites = 3

// slowLogin imitates the login of a device on a slow network. It pauses before each write of the login, and then stops pausing.
type slowLogin struct {
	net.Conn
	pause  time.Duration
	writes int
}

// prolongLogin returns a connection on which a login takes at least the given time.
func prolongLogin(c net.Conn, takes time.Duration) net.Conn {
	if takes == 0 {
		return c
	}
	return &slowLogin{Conn: c, pause: takes / loginWrites}
}

func (c *slowLogin) Write(p []byte) (int, error) {
	if c.writes < loginWrites {
		c.writes++
		time.Sleep(c.pause)
	}
	return c.Conn.Write(p)
}
