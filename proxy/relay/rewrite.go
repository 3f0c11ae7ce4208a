package relay

// Rewriter changes the bytes between the client's socket and the rest of a pair. Its methods append to dst, or return p. They must not block or
// keep p. An error ends the stream of that side after the returned bytes, normally if it is [io.EOF].
type Rewriter interface {
	FromClient(dst, p []byte) ([]byte, error)
	FromServer(dst, p []byte) ([]byte, error)
	// Buffered returns how much memory is held for bytes that cannot be rewritten yet.
	Buffered() int
}

// Rewriting is a value for [Options].Follow that also rewrites the bytes, so that other pairs need no field for that. The follower sees what the
// endpoint sends and gets. Only event loops support it.
type Rewriting struct {
	Follower
	Rewriter Rewriter

	charged int32 // to the loop's meter
}
