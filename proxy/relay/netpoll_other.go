//go:build !linux

package relay

func (c *Conn) readPolled(p []byte) (int, error)  { return c.tcp.Read(p) }
func (c *Conn) writePolled(p []byte) (int, error) { return c.tcp.Write(p) }
