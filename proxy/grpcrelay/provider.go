package grpcrelay

import (
	"encoding/binary"
	"errors"
	"time"

	"google.golang.org/grpc/codes"
)

// Provider is an HTTP/2 connection to a provider: a gRPC server, "the endpoint" in error texts. Each stream is a [forward], one attempt of
// a call. The event loop calls Receive, Resume and Ended. Times are in nanoseconds, like Group.now.
type Provider struct {
	conn
	o          ProviderOptions
	streams    map[uint32]*forward
	ownCalls   int // Open calls that mqedge itself has made.
	nextID     uint32
	maxStreams uint32
	openedAt   int64
	draining   bool // takes no new calls, after GOAWAY or Drain
	gotGoAway  bool
	wasFull    bool // FreeStreams has returned 0, so Changed must report the next free stream.

	lastReceived int64
	pingAt       int64
	pings        int // PINGs sent since the last frame of a response.
	unresponsive bool
}

// ProviderOptions configure a connection to a provider.
type ProviderOptions struct {
	TLS       bool   // The connection uses TLS, so the :scheme of requests is https.
	Authority string // Replaces the client's :authority, unless it is "".
	// Rewrite, if not nil, returns the header and the path with which a call is sent, including each [OwnCall].
	Rewrite func(h *Header, path string) (*Header, string)
	// Changed is called when the connection becomes ready, stops taking calls or is closed, and when it has free streams
	// again after it had none.
	Changed func(*Provider)
}

// ErrGoAway is the error of a connection that ended with GOAWAY from the provider, or with Drain.
var ErrGoAway = errors.New("grpcrelay: the connection was closed with GOAWAY")

// ErrUnresponsive describes a connection that is [Provider.Unresponsive].
var ErrUnresponsive = errors.New("the endpoint did not acknowledge a PING")

// An unacknowledged PING stops new calls after Options.PingTimeout, and fails the open calls after pingFailAfter. That is long, because a
// single-threaded server cannot answer while it computes. The default PingAfter (10 s) plus this equals nginx's grpc_read_timeout.
const pingFailAfter = 50 * time.Second

func (g *Group) providerStreamWindow() int { return g.options.StreamWindow / 2 }

// Provider creates a Provider for a dialled connection, and adds it to the group.
func (g *Group) Provider(w Writer, o ProviderOptions) *Provider {
	p := &Provider{
		o: o, streams: make(map[uint32]*forward), nextID: 1, maxStreams: maxStreamID,
		openedAt: g.now(), lastReceived: g.now(),
	}
	p.conn.open(g, w, p, maxProviderBlock)
	g.providers[p] = struct{}{}
	p.markDirty()
	p.out = append(p.out, preface...)
	p.out = appendFrameHeader(p.out, 3*settingSize, frameSettings, noFlags, connStreamID)
	p.out = appendSetting(p.out, settingEnablePush, 0)
	p.out = appendSetting(p.out, settingInitialWindowSize, uint32(g.providerStreamWindow()))
	// A provider that obeys this setting fails a call with a larger header itself, and so keeps the connection.
	p.out = appendSetting(p.out, settingMaxHeaderListSize, maxProviderBlock)
	if more := g.options.ConnWindow - defaultWindow; more > 0 {
		p.out = appendWindowUpdate(p.out, 0, int64(more))
	}
	return p
}

// Ready reports whether the connection is established and not closing. To take a call, it also needs FreeStreams.
func (p *Provider) Ready() bool {
	return p.gotSettings && !p.closed && !p.draining
}

// FreeStreams returns how many more calls the provider's MAX_CONCURRENT_STREAMS allows on this connection. It is 0 if the connection is not
// Ready, or if the provider has left much output unread.
func (p *Provider) FreeStreams() int {
	if !p.Ready() {
		return 0
	}
	n := int(p.maxStreams) - len(p.streams)
	if n <= 0 || p.backlog >= p.group.options.MaxBacklog/4 {
		p.wasFull = true
		return 0
	}
	return n
}

// MaxStreams returns the provider's MAX_CONCURRENT_STREAMS. It is very large if the provider has announced no limit.
func (p *Provider) MaxStreams() int { return int(p.maxStreams) }

// Unresponsive reports whether the connection has stopped taking calls because a PING was not acknowledged in time.
func (p *Provider) Unresponsive() bool { return p.unresponsive }

// InFlight returns the number of calls on this connection.
func (p *Provider) InFlight() int { return len(p.streams) }

// Drain stops new calls, and closes the connection when those in flight have ended.
func (p *Provider) Drain() {
	if p.closed || p.draining {
		return
	}
	p.draining = true
	p.changed()
	p.closeIfIdle()
}

// Close closes the connection now. Calls in flight fail with UNAVAILABLE.
func (p *Provider) Close() {
	p.fail(connError{codeNoError, "closing"})
}

func (p *Provider) changed() {
	if p.o.Changed != nil {
		p.o.Changed(p)
	}
}

func (p *Provider) closeIfIdle() {
	if p.draining && !p.closed && len(p.streams) == 0 {
		p.markDirty()
		p.out = appendGoAway(p.out, 0, codeNoError, "")
		p.closeAfterFlush(ErrGoAway)
	}
}

func (p *Provider) openStream(fwd *forward) {
	if len(p.streams) == 0 {
		p.lastReceived = p.group.now() // silence counts from here
	}
	fwd.id = p.nextID
	p.nextID += 2
	p.streams[fwd.id] = fwd
	if fwd.call.isOwnCall() {
		p.ownCalls++
	}
	if p.nextID > maxStreamID-2 {
		p.draining = true // the stream IDs are used up
		p.changed()
	}
}

// capacityFreed is called when a stream has ended or the backlog has shrunk.
func (p *Provider) capacityFreed() {
	if p.wasFull && len(p.streams) < int(p.maxStreams) && p.backlog < p.group.options.MaxBacklog/4 && p.Ready() {
		p.wasFull = false
		p.changed()
	}
	p.closeIfIdle()
}

// Resume is called when the writer's backlog has shrunk.
func (p *Provider) Resume() {
	p.conn.Resume()
	p.capacityFreed()
}

// Receive handles bytes from the provider. It does not keep b.
func (p *Provider) Receive(b []byte) {
	if p.closed {
		return
	}
	if !p.hasReceivedBytes() && len(b) > 0 {
		if err := p.checkFirstByte(b[0]); err != nil {
			p.fail(err)
			return
		}
	}
	p.conn.Receive(b)
	p.lastReceived = p.group.now()
	p.awaitsPingAck = false // Any bytes show that the provider is alive.
}

func (p *Provider) handleFrame(f frame) error {
	switch f.kind {
	case frameData:
		return p.handleData(f)
	case frameHeaders:
		return p.handleHeaders(f)
	case frameRSTStream:
		return p.handleReset(f)
	case frameWindowUpdate:
		return p.handleWindowUpdate(f)
	case frameGoAway:
		return p.handleGoAway(f)
	case frameSettings:
		if p.windowGrew {
			p.windowGrew = false
			for _, fwd := range sortedStreams(p.streams) {
				fwd.pump(allFrames)
			}
		}
		if f.flags&flagAck == 0 {
			p.changed()
		}
	}
	return nil
}

// stream returns the stream of a frame, or nil if it has ended.
func (p *Provider) stream(f frame) (*forward, error) {
	if f.id == 0 || f.id%2 == 0 || f.id >= p.nextID {
		return nil, connError{codeProtocol, "a frame on an idle stream"}
	}
	return p.streams[f.id], nil
}

func (p *Provider) handleHeaders(f frame) error {
	h, err := p.dec.decode(f.body)
	if err != nil {
		return err
	}
	fwd, err := p.stream(f)
	if fwd == nil {
		return err
	}
	p.pings = 0
	fwd.handleHeaders(h, f.flags&flagEndStream != 0)
	return nil
}

func (p *Provider) handleData(f frame) error {
	size := len(f.body)
	if p.recvWindow -= int64(size); p.recvWindow < 0 {
		return connError{codeFlowControl, "DATA exceeds the window of the connection"}
	}
	if err := f.unpad(); err != nil {
		return err
	}
	// Return the connection's window at once, so that one client that does not read does not hold up the others.
	// Options.MaxResponseBytes and the windows of streams bound the memory.
	p.returnConnWindow(size)
	fwd, err := p.stream(f)
	if fwd == nil {
		return err
	}
	p.pings = 0
	fwd.handleData(f.body, size, f.flags&flagEndStream != 0)
	return nil
}

func (p *Provider) handleReset(f frame) error {
	if len(f.body) != 4 {
		return connError{codeFrameSize, "RST_STREAM must have 4 bytes"}
	}
	fwd, err := p.stream(f)
	if fwd == nil {
		return err
	}
	code := errorCode(binary.BigEndian.Uint32(f.body))
	st := fromReset(code)
	if code == codeCancel && fwd.sentDeadline != 0 && p.group.now()+wheelTick >= fwd.sentDeadline {
		st.code = codes.DeadlineExceeded // The server has probably timed the call out.
	}
	fwd.responseEnded, fwd.requestEnded = true, true // the stream is closed, so it cannot be reset
	// nil stands for no trailers.
	fwd.finish(Outcome{Code: st.code, Text: st.text, Unprocessed: code == codeRefusedStream}, nil)
	return nil
}

func (p *Provider) handleWindowUpdate(f frame) error {
	if f.id == 0 {
		return nil
	}
	fwd, err := p.stream(f)
	if fwd == nil {
		return err
	}
	n := int64(binary.BigEndian.Uint32(f.body) & maxWindow)
	if n == 0 {
		return streamError{f.id, codeProtocol, "the increment of WINDOW_UPDATE is 0"}
	}
	if fwd.sendWindow += n; fwd.sendWindow > maxWindow {
		return streamError{f.id, codeFlowControl, "the window of the stream overflows"}
	}
	fwd.pump(allFrames)
	return nil
}

func (p *Provider) handleGoAway(f frame) error {
	if f.id != 0 || len(f.body) < 8 {
		return connError{codeProtocol, "GOAWAY is malformed"}
	}
	lastProcessed := binary.BigEndian.Uint32(f.body) & maxStreamID
	first := !p.draining
	p.draining, p.gotGoAway = true, true
	if first {
		p.changed()
	}
	for _, fwd := range sortedStreams(p.streams) {
		if fwd.id > lastProcessed {
			fwd.responseEnded, fwd.requestEnded = true, true
			fwd.finish(Outcome{Code: codes.Unavailable, Text: "the endpoint is closing the connection (GOAWAY)", Unprocessed: true}, nil)
		}
	}
	p.closeIfIdle()
	return nil
}

func (p *Provider) applySetting(key uint16, value uint32) error {
	switch key {
	case settingMaxConcurrentStreams:
		p.maxStreams = min(value, maxStreamID)
	case settingInitialWindowSize:
		delta := int64(value) - p.initialWindow
		p.initialWindow = int64(value)
		for _, fwd := range p.streams {
			if fwd.sendWindow += delta; fwd.sendWindow > maxWindow {
				return connError{codeFlowControl, "the window of a stream overflows"}
			}
		}
		p.windowGrew = p.windowGrew || delta > 0
	}
	return nil
}

// streamFailed resets a stream after a protocol error of the provider.
func (p *Provider) streamFailed(e streamError) {
	if fwd := p.streams[e.id]; fwd != nil {
		fwd.fail(status{codes.Internal, "the endpoint violated HTTP/2: " + e.text}, e.code)
	}
}

func (p *Provider) lastStreamID() uint32 { return 0 } // For GOAWAY: a server opens no streams.

func (p *Provider) closeStreams() {
	delete(p.group.providers, p)
	text := "the connection to the endpoint was lost"
	for _, fwd := range sortedStreams(p.streams) {
		fwd.responseEnded, fwd.requestEnded = true, true
		fwd.finish(Outcome{Code: codes.Unavailable, Text: text}, nil)
	}
	p.changed()
}

// sweep runs about once a second. It pings a provider that is silent although it has calls. After two PINGs without a response to any call,
// it pings only rarely, because a grpc-go server closes a connection that sends too many PINGs.
func (p *Provider) sweep() {
	now, pingAfter := p.group.now(), int64(p.group.options.PingAfter)
	if p.closed {
		return
	}
	const rarePingInterval = int64(5*time.Minute + 10*time.Second) // grpc-go's default minimum is 5 minutes.
	silent := len(p.streams) > 0 && now-p.lastReceived > pingAfter
	mayPing := p.pings < 2 || now-p.pingAt > rarePingInterval
	switch {
	case !p.gotSettings && now-p.openedAt > int64(settingsTimeout):
		p.fail(connError{codeSettingsTimeout, "the endpoint sent no SETTINGS"})
	case p.awaitsPingAck && now-p.pingAt > int64(pingFailAfter):
		p.fail(connError{codeNoError, ErrUnresponsive.Error()})
	case p.awaitsPingAck && now-p.pingAt > int64(p.group.options.PingTimeout):
		p.unresponsive = true
		p.Drain()
	case p.gotSettings && !p.awaitsPingAck && silent && mayPing:
		p.pings++
		p.pingAt = now
		p.ping(nil)
	}
}
