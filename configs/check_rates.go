package configs

func (c *checker) checkRates(l *Listener, path string) {
	if l.MaxConnections == 0 && l.MaxConnectionsQueue > 0 && !c.failed(path+".max_connections") {
		c.warnf(path+".max_connections_queue", "has no effect without max_connections: set that limit, or remove this key")
	}
	if len(l.Unlimited) > 0 && l.MaxConnectionsPerIP == 0 && l.ConnectRate.PerSecond == 0 && !c.failed(path+".max_connections_per_ip") && !c.failed(path+".connect_rate") {
		c.warnf(path+".unlimited", "has no effect without max_connections_per_ip or connect_rate: set one of them, or remove this key")
	}
	connects, handshakes := l.Rates()
	c.checkRate(connects, path+".connect_rate")
	c.checkRate(handshakes, path+".tls.full_handshakes")
	waiting := connects.Queue + handshakes.Queue
	at := path + ".max_half_open"
	if l.MaxHalfOpen > 0 && l.MaxHalfOpen <= waiting && !c.failed(at) {
		c.warnf(at, "queued clients count as half-open, so the limit of %d is reached before the rate limits' queues are full: "+
			"make it greater than %d",
			l.MaxHalfOpen, waiting)
	}
}

func (c *checker) checkRate(r Rate, path string) {
	if c.failed(path) || c.failed(path+".per_second") {
		return
	}
	if r.PerSecond == 0 {
		if r.Burst != 0 || r.Queue != 0 || r.Wait != 0 {
			c.warnf(path, "has no effect without per_second: set the rate, or remove this section")
		}
		return
	}
	if r.Queue == 0 && r.Wait > 0 && !c.failed(path+".queue") && !c.failed(path+".wait") {
		c.warnf(path+".wait", "has no effect without queue: set it to the number of clients that may wait, such as %d", 4*r.PerSecond)
	}
}
