package configs

// checkRedirect checks a listener that sends its clients to https.
func (c *checker) checkRedirect(l *Listener, path string) {
	at := path + ".redirect"
	switch {
	case l.Redirect == "" || c.failed(at):
	case l.Protocol != "http" && l.Protocol != "auto":
		c.errorf(at, "clients of protocol %s cannot be redirected: set protocol to http, or remove redirect", l.Protocol)
	case l.TLS != nil && l.Protocol == "auto":
		c.warnf(at, "has no effect, because protocol auto with tls already redirects plain HTTP requests: remove it")
	case l.TLS != nil:
		c.errorf(at, "clients of this listener already use https, so the redirect would loop: remove either redirect or tls")
	case l.Protocol == "http" && (l.Upstream != "" || len(l.Routes) > 0):
		c.warnf(at, "redirects every request, so none reaches an upstream: remove either redirect, or upstream and routes")
	}
}

// checkHTTPUpstream checks settings of an upstream that only apply to HTTP, or do not apply to it.
func (c *checker) checkHTTPUpstream(upstream, path string) {
	u := c.cfg.Upstreams[upstream]
	http := c.listenersUsing(upstream, "http")
	if len(http) == 0 && u.ResponseTimeout != c.defaultUpstream.ResponseTimeout {
		c.warnf(path+".response_timeout", "has no effect, because no listener sends HTTP requests to this upstream: remove it")
	}
	if len(http) > 0 && len(http) == len(c.listenersOf[upstream]) && u.Rebalance != c.defaultUpstream.Rebalance {
		c.warnf(path+".rebalance", "has no effect on HTTP, because each request is balanced separately: remove it")
	}
}
