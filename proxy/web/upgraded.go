package web

import (
	"errors"
	"io"

	"github.com/mqedge/mqedge/internal/panics"
	"github.com/mqedge/mqedge/proxy/budget"
)

// upgradedBody is the body of a 101 response, which is the WebSocket connection to the endpoint. ReverseProxy's io.Copy calls its WriteTo
// and ReadFrom. Without them, io.Copy would keep two large buffers for a connection that is idle most of the time.
type upgradedBody struct {
	responseBody
	io.Writer
	conn    *Conn
	buffers *bufferPool
}

// WriteTo copies from the endpoint to the client.
func (b *upgradedBody) WriteTo(client io.Writer) (int64, error) {
	return b.guardedCopy(client, b.ReadCloser)
}

// ReadFrom copies from the client to the endpoint.
func (b *upgradedBody) ReadFrom(client io.Reader) (int64, error) {
	return b.guardedCopy(b.Writer, client)
}

// CloseWrite passes on the client's half-close.
func (b *upgradedBody) CloseWrite() error {
	if half, ok := b.ReadCloser.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// guardedCopy calls b.copy. If that panics, it recovers and closes the connection.
func (b *upgradedBody) guardedCopy(to io.Writer, from io.Reader) (copied int64, err error) {
	if !b.conn.guardAgainstPanic(func() { copied, err = b.copy(to, from) }) {
		return 0, panics.ErrRecovered
	}
	return copied, err
}

// copy is like [io.Copy], but normally uses a small buffer. It borrows a large one while data arrives in bulk, if the memory budget allows.
func (b *upgradedBody) copy(to io.Writer, from io.Reader) (copied int64, err error) {
	memory := b.conn.server.budget
	small, cost := make([]byte, idleCopySize), budget.Amount{Memory: copySize}
	copyOnce := func(buffer []byte) (isBulk bool) {
		var n int
		if n, err = from.Read(buffer); n > 0 {
			written, writeErr := to.Write(buffer[:n])
			if copied += int64(written); writeErr != nil {
				err = writeErr
			}
		}
		return err == nil && n >= idleCopySize
	}
	copyBulk := func() {
		defer memory.Release(budget.Backlog, cost)
		large := b.buffers.Get()
		for copyOnce(large) && !memory.Scarce(budget.Backlog) {
		}
		b.buffers.Put(large)
	}
	for err == nil {
		if copyOnce(small) && memory.Take(budget.Backlog, cost) {
			copyBulk()
		}
	}
	if err == io.EOF {
		err = nil
	}
	return copied, err
}
