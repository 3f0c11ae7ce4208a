package grpcrelay

import (
	"encoding/binary"
	"time"

	"google.golang.org/grpc/codes"
)

// OwnCall is a unary call that mqedge itself makes to a provider (a gRPC server), instead of forwarding a client's call.
type OwnCall struct {
	Header  *Header       // From NewHeader or Call.Header.
	Path    string        // Replaces the path in Header, unless it is "".
	Message []byte        // Provider.Call copies it.
	Timeout time.Duration // 0 means none.
	// Done, if not nil, is called once, unless Provider.Call returned an error.
	Done func(Response)
}

// Response is the result of an OwnCall. Message is set if Code is OK, and valid until Done returns.
type Response struct {
	Code    codes.Code
	Text    string
	Message []byte
	// Unprocessed means that the provider has certainly not processed the call.
	Unprocessed bool
	Took        time.Duration
}

// Call sends o to the provider. The result goes to o.Done, not to the group's [Handler].
func (p *Provider) Call(o OwnCall) error {
	g := p.group
	if p.FreeStreams() == 0 {
		return ErrNotReady
	}
	c := reuse(&g.spareCalls)
	c.group, c.header, c.startedAt, c.done = g, o.Header, g.now(), o.Done
	c.buffered, c.replayable, c.requestEnded = true, true, true // The whole request is in c.body.
	c.dispatched, c.missingBytes = true, unknownLength
	var prefix [prefixSize]byte
	binary.BigEndian.PutUint32(prefix[1:], uint32(len(o.Message)))
	c.body = append(append(c.body[:0], prefix[:]...), o.Message...)
	c.updateCharge() // Charge the memory budget even if it is full, because the caller has already decided to keep the message.
	if o.Timeout > 0 {
		c.deadline = g.now() + int64(o.Timeout)
	}
	c.schedule()
	return c.Forward(p, ForwardOptions{Path: o.Path})
}

func (c *Call) finishOwnCall(response Response) {
	if c.ended {
		return
	}
	c.ended, c.statusDecided = true, true
	c.group.wheel.remove(c)
	response.Took = c.Took()
	if c.done != nil {
		c.done(response)
	}
	c.group.endedCalls = append(c.group.endedCalls, c)
}
