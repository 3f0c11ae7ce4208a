package web

import (
	"io"
	"net/http"
	"sync/atomic"
)

// body wraps the body of a client's request. It counts the bytes, and reports each read to the request's stall timeout and memory budget.
type body struct {
	io.ReadCloser
	exchange  *exchange
	bytesRead atomic.Uint64
	complete  atomic.Bool
	readErr   atomic.Pointer[error]
}

func (b *body) Read(p []byte) (int, error) {
	return b.exchange.conn.guardedIO(func() (int, error) { return b.read(p) })
}

func (b *body) read(p []byte) (int, error) {
	stall := &b.exchange.stall
	stall.begin(reading)
	n, err := b.ReadCloser.Read(p)
	b.bytesRead.Add(uint64(n))
	b.exchange.bodyRead(n, err == io.EOF)
	switch {
	case err == io.EOF:
		b.complete.Store(true)
	case err != nil:
		b.readErr.Store(&err)
	}
	stall.end(reading)
	if err == io.EOF {
		stall.requestSent()
	}
	return n, err
}

// Close counts as a read for the stall timeout, because net/http then reads the rest of an HTTP/1 body.
func (b *body) Close() error {
	b.exchange.stall.begin(reading)
	defer b.exchange.stall.end(reading)
	return b.ReadCloser.Close()
}

// unfinished reports whether there is a body that has not been read to its end.
func (b *body) unfinished() bool { return b.ReadCloser != http.NoBody && !b.complete.Load() }
