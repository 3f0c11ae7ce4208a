package load

import "crypto/tls"

// forgetfulCache makes a client ask for session tickets without ever resuming a session. Go's client asks for tickets only if it has a
// cache. OpenSSL sends TLS 1.3 tickets even to a client that has not asked, but mqedge and AWS-LC do not, so they would do less work.
type forgetfulCache struct{}

func (forgetfulCache) Get(string) (*tls.ClientSessionState, bool) { return nil, false }

func (forgetfulCache) Put(string, *tls.ClientSessionState) {}
