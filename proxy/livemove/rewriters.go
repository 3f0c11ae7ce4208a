package livemove

import (
	"cmp"

	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/ws"
)

// Rewriters change the bytes between a client and its endpoint, so that a client which could not move live looks like one that can. A
// client may have either, both or neither:
//
//	client ⇄ Terminator ⇄ Translator ⇄ follower ⇄ endpoint
//
// The follower, which tracks packet boundaries, and the state machine of a move therefore see only what the endpoint sees. Rewriters
// implements [relay.Rewriter] and [relay.Replier]. With the zero value all bytes pass unchanged.
type Rewriters struct {
	Terminator *ws.Terminator        // nil unless mqedge terminates the client's WebSocket
	Translator *translate.Translator // nil unless mqedge changes the client's MQTT packets
}

// RewritersOf returns the rewriters of a follower that [Rewriters.Around] has made, and the zero value for any other follower.
func RewritersOf(f relay.Follower) Rewriters {
	if rewriting, ok := f.(*relay.Rewriting); ok {
		switch r := rewriting.Rewriter.(type) {
		case Rewriters:
			return r
		case *translate.Translator:
			return Rewriters{Translator: r}
		}
	}
	return Rewriters{}
}

// Around wraps a follower in the rewriters, for the relay. It uses the smallest wrapper that suffices, because there may be a
// million connections.
func (r Rewriters) Around(packets Packets) relay.Follower {
	switch {
	case r.Terminator != nil:
		return &relay.Rewriting{Follower: packets, Rewriter: r}
	case r.Translator != nil:
		return &relay.Rewriting{Follower: packets, Rewriter: r.Translator}
	}
	return packets
}

// FromClient returns what the endpoint gets for the next bytes of the client. It appends to dst, or returns p if there are no rewriters.
func (r Rewriters) FromClient(dst, p []byte) ([]byte, error) {
	switch {
	case r.Terminator != nil && r.Translator != nil:
		return chain(dst, p, r.Terminator.FromClient, r.Translator.FromClient)
	case r.Terminator != nil:
		return r.Terminator.FromClient(dst, p)
	case r.Translator != nil:
		return r.Translator.FromClient(dst, p)
	}
	return p, nil
}

// FromServer returns what the client gets for the next bytes of the endpoint. It appends to dst, or returns p if nothing changes.
func (r Rewriters) FromServer(dst, p []byte) ([]byte, error) {
	translates := r.Translator != nil && r.Translator.Translates() // Otherwise the translator changes only what the client sends.
	switch {
	case r.Terminator != nil && translates:
		return chain(dst, p, r.Translator.FromServer, r.Terminator.FromServer)
	case r.Terminator != nil:
		return r.Terminator.FromServer(dst, p)
	case translates:
		return r.Translator.FromServer(dst, p)
	}
	return p, nil
}

// Buffered implements [relay.Rewriter].
func (r Rewriters) Buffered() (size int) {
	if r.Terminator != nil {
		size += r.Terminator.Buffered()
	}
	if r.Translator != nil {
		size += r.Translator.Buffered()
	}
	return size
}

// Reply implements [relay.Replier].
func (r Rewriters) Reply() (reply []byte, clientEnd error) {
	if r.Terminator == nil {
		return nil, nil
	}
	return r.Terminator.Reply(), r.Terminator.Err()
}

// Finish implements [relay.Replier].
func (r Rewriters) Finish(final []byte) []byte {
	if r.Terminator == nil {
		return final
	}
	return r.Terminator.Finish(final)
}

// chain passes p through two functions that append their output, and appends the result to dst. The output of the first function is kept in
// the spare capacity of dst, so that a message needs no allocation and a connection needs no buffer.
func chain(dst, p []byte, first, second func(dst, p []byte) ([]byte, error)) ([]byte, error) {
	intermediate, firstErr := first(dst, p)
	both, secondErr := second(intermediate, intermediate[len(dst):])
	// The second function has seen only bytes that came before the first one's error, so its own error is the earlier one.
	return append(dst, both[len(intermediate):]...), cmp.Or(secondErr, firstErr)
}
