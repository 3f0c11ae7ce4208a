package ws

import "github.com/mqedge/mqedge/proxy/mqtt"

// Observer is shown the MQTT bytes that a [Follower] finds in the frames, so that it need not parse the frames again.
type Observer interface {
	// ClientSkippable returns how many of the client's next bytes the observer need not see.
	ClientSkippable() int
	// SkipClient accounts for n bytes from the client that were not shown.
	SkipClient(n int)
	// FromClient is shown the next bytes from the client.
	FromClient(Unmasked)
	// FromServer is shown the next bytes from the server.
	FromServer(p []byte)
}

// Unmasked holds a part of a client's payload without its WebSocket mask. It is passed by value to avoid an allocation: a slice that is
// passed to an interface method escapes to the heap.
type Unmasked struct {
	buf [128]byte
	n   int
}

// Bytes returns the part of the payload.
func (u *Unmasked) Bytes() []byte { return u.buf[:u.n] }

// Follower tracks the frame and packet boundaries of a relayed WebSocket without changing it, so that mqedge can insert a frame of its own.
// Its methods are those of [mqtt.Follower], but the bytes include the frame headers. The zero value is ready for use.
//
// It must see each direction from the first frame on, including the bytes that [ReadConnect], [ReadConnack] or [ReadAccepted] have
// returned. After an invalid frame, a direction cannot be followed any more.
type Follower struct {
	client, server frameParser
	packets        mqtt.Follower
}

// Packets returns the inner follower, which tracks the MQTT packets in the frames. Callers must not pass bytes to it.
func (f *Follower) Packets() *mqtt.Follower { return &f.packets }

// ClosedByServer reports whether the server has sent a close frame, and the client has answered with its own.
func (f *Follower) ClosedByServer() bool {
	return f.client.state == closed && f.client.flags&answersClose != 0
}

// FromClient parses the next bytes from the client. messages counts the PUBLISH packets whose fixed header ends in p. ok is false if that
// direction cannot be followed any more.
func (f *Follower) FromClient(p []byte) (messages int, ok bool) { return f.ObserveClient(p, nil) }

// ObserveClient is FromClient, and also shows the packets to o unless that is nil.
func (f *Follower) ObserveClient(p []byte, o Observer) (messages int, ok bool) {
	f.client.flags |= sentByClient
	if f.server.state == closed && f.client.state != closed {
		f.client.flags |= answersClose
	}
	var plain Unmasked
	for len(p) > 0 {
		var payload []byte
		payload, p = f.client.next(p)
		for len(payload) > 0 {
			skip := min(len(payload), f.packets.ClientSkippable())
			if o != nil {
				skip = min(skip, o.ClientSkippable())
			}
			if skip > 0 { // do not unmask what need not be read
				f.packets.SkipClient(skip)
				if o != nil {
					o.SkipClient(skip)
				}
				payload = payload[skip:]
				continue
			}
			plain.n = f.client.unmask(plain.buf[:], payload)
			if o != nil {
				o.FromClient(plain)
			}
			count, ok := f.packets.FromClient(plain.Bytes())
			messages += count
			if !ok {
				return messages, false
			}
			payload = payload[plain.n:]
		}
	}
	return messages, !f.client.broken()
}

// FromServer is like FromClient, for bytes from the server.
func (f *Follower) FromServer(p []byte) (messages int, ok bool) { return f.ObserveServer(p, nil) }

// ObserveServer is like ObserveClient, for bytes from the server.
func (f *Follower) ObserveServer(p []byte, o Observer) (messages int, ok bool) {
	for len(p) > 0 {
		var payload []byte
		payload, p = f.server.next(p)
		if len(payload) == 0 {
			continue
		}
		if o != nil {
			o.FromServer(payload)
		}
		count, ok := f.packets.FromServer(payload)
		messages += count
		if !ok {
			return messages, false
		}
	}
	return messages, !f.server.broken()
}

// ClientSkippable returns how many of the next bytes from the client need not be shown.
func (f *Follower) ClientSkippable() int {
	return int(min(f.client.messageLeft(), uint64(f.packets.ClientSkippable())))
}

// SkipClient accounts for n bytes from the client that were not shown, at most ClientSkippable.
func (f *Follower) SkipClient(n int) {
	f.client.skip(n)
	f.packets.SkipClient(n)
}

// ServerSkippable is like ClientSkippable, for bytes from the server.
func (f *Follower) ServerSkippable() int {
	return int(min(f.server.messageLeft(), uint64(f.packets.ServerSkippable())))
}

// SkipServer is like SkipClient, for bytes from the server.
func (f *Follower) SkipServer(n int) {
	f.server.skip(n)
	f.packets.SkipServer(n)
}

// AtServerBoundary reports whether a packet, in a frame made by [AppendFrame], may be inserted after the last frame
// from the server. It is false after a close frame, and within a fragmented message.
func (f *Follower) AtServerBoundary() bool {
	return f.server.atBoundary() && f.packets.AtServerBoundary()
}

// AtClientBoundary reports whether the client's last packet and its WebSocket message are both complete.
func (f *Follower) AtClientBoundary() bool {
	return f.client.atBoundary() && f.packets.AtClientBoundary()
}

// QoS2Open reports whether a QoS 2 exchange in either direction is unfinished. It is true if a stream cannot be
// followed any more.
func (f *Follower) QoS2Open() bool {
	return f.packets.QoS2Open() || f.client.broken() || f.server.broken()
}
