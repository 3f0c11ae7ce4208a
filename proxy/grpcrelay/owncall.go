package grpcrelay

import (
	"encoding/binary"
	"time"

	"google.golang.org/grpc/codes"
)

// OwnCall is a unary call that the relay itself makes.
type OwnCall struct {
	Header  *Header // from NewHeader, or of a client's call
	Path    string  // replaces that of Header
	Message []byte  // is copied
	Timeout time.Duration
	// Done, if not nil, is called once, unless Provider.Call returned an error.
	Done func(Response)
}

// Response to an OwnCall. Message is set if Code is OK, and valid until Done returns.
type Response struct {
	Code    codes.Code
	Text    string
	Message []byte
	// Unprocessed: see Outcome.
	Unprocessed bool
	Took        time.Duration
}

// Call sends o to the provider. It does not involve the handler.
func (p *Provider) Call(o OwnCall) error {
	g := p.group
	if p.FreeStreams() == 0 {
		return ErrNotReady
	}
	c := reuse(&g.calls)
	c.group, c.header, c.startedAt, c.done = g, o.Header, g.now(), o.Done
	c.buffered, c.replayable, c.announced, c.requestEnded, c.missingBytes = true, true, true, true, -1
	var prefix [prefixSize]byte
	binary.BigEndian.PutUint32(prefix[1:], uint32(len(o.Message)))
	c.body = append(append(c.body[:0], prefix[:]...), o.Message...)
	c.recharge() // the caller has decided that the message is worth its memory
	if o.Timeout > 0 {
		c.deadline = g.now() + int64(o.Timeout)
	}
	c.schedule()
	return c.Forward(p, ForwardOptions{Path: o.Path})
}

// endOwn ends a call made by Provider.Call.
func (c *Call) endOwn(a Response) {
	if c.ended {
		return
	}
	c.ended, c.answered = true, true
	c.group.wheel.remove(c)
	a.Took = c.Took()
	if c.done != nil {
		c.done(a)
	}
	c.group.deadCalls = append(c.group.deadCalls, c)
}
