package proxy

// Kick closes the connections of an MQTT client id, and returns how many there were.
func (l *Listener) Kick(clientID string) (closed int) {
	l.conns.each(func(c *conn) bool {
		if clientID != "" && c.matches(Filter{ClientID: clientID}) {
			c.closeGracefully(kicked, 0)
			closed++
		}
		return true
	})
	return closed
}
