package grpcrelay

import "encoding/binary"

// Receive handles bytes that have arrived from the peer. The bytes may begin or end in the middle of a frame. Receive copies what it still
// needs, so the caller may reuse b. If the bytes violate HTTP/2 for the whole connection, the connection fails.
func (c *conn) Receive(b []byte) {
	if c.closed {
		return
	}
	if err := c.receive(b); err != nil {
		c.fail(err)
	}
}

// receive splits b into frames, and handles each complete frame. A frame that lies wholly in b is handled in place, without a copy. A frame
// that spans several reads is collected in c.partial.
func (c *conn) receive(b []byte) error {
	for len(b) > 0 && !c.closed {
		if c.partial == nil {
			if len(b) < frameHeaderSize {
				c.partial = append(c.group.takeBuffer(), b...)
				return nil
			}
			n := frameHeaderSize + frameLength(b)
			if n > frameHeaderSize+maxFrame {
				return connError{codeFrameSize, "a frame is larger than 16 KiB"}
			}
			if len(b) < n {
				c.partial = append(c.group.takeBuffer(), b...)
				return nil
			}
			if err := c.receiveFrame(parseFrame(b[:n:n])); err != nil {
				return err
			}
			b = b[n:]
			continue
		}
		// An earlier read has ended inside a frame. Complete the frame's header first, because the header has the frame's length.
		if n := frameHeaderSize - len(c.partial); n > 0 {
			n = min(n, len(b))
			c.partial = append(c.partial, b[:n]...)
			b = b[n:]
			if len(c.partial) < frameHeaderSize {
				return nil
			}
		}
		n := frameHeaderSize + frameLength(c.partial)
		if n > frameHeaderSize+maxFrame {
			return connError{codeFrameSize, "a frame is larger than 16 KiB"}
		}
		k := min(n-len(c.partial), len(b))
		c.partial = append(c.partial, b[:k]...)
		b = b[k:]
		if len(c.partial) < n {
			return nil
		}
		whole := c.partial
		c.partial = nil
		err := c.receiveFrame(parseFrame(whole))
		c.group.releaseBuffer(whole)
		if err != nil {
			return err
		}
	}
	return nil
}

// receiveFrame handles one frame, after checking that HTTP/2 allows the frame at this point: a connection must begin with SETTINGS, and
// nothing may interrupt a header block (RFC 9113, 3.4 and 4.3). An error that concerns a single stream fails only that stream. Any error
// that receiveFrame returns ends the connection.
func (c *conn) receiveFrame(f frame) error {
	// Before an upgrade hands the connection over, intercept holds back the frames of new calls, so that the open calls can finish.
	if c.intercept != nil && c.gotSettings && (c.intercept(f) || c.closed) {
		return nil
	}
	if c.headerBlockStreamID != 0 && (f.kind != frameContinuation || f.id != c.headerBlockStreamID) {
		return connError{codeProtocol, "expected a CONTINUATION frame"}
	}
	if !c.gotSettings && (f.kind != frameSettings || f.flags&flagAck != 0) {
		return connError{codeProtocol, "the first frame is not SETTINGS"}
	}
	err := c.dispatch(f)
	if se, ok := err.(streamError); ok {
		c.role.streamFailed(se)
		return nil
	}
	return err
}

// dispatch handles the frames that work alike for a [Client] and a [Provider], such as SETTINGS and PING. It passes the others to c.role.
func (c *conn) dispatch(f frame) error {
	switch f.kind {
	case frameSettings:
		return c.handleSettings(f)
	case framePing:
		return c.handlePing(f)
	case framePushPromise:
		return connError{codeProtocol, "PUSH_PROMISE is not expected"}
	case frameWindowUpdate:
		if len(f.body) != 4 {
			return connError{codeFrameSize, "WINDOW_UPDATE must have 4 bytes"}
		}
		n := int64(binary.BigEndian.Uint32(f.body) & maxWindow)
		if f.id != 0 {
			return c.role.handleFrame(f)
		}
		if n == 0 {
			return connError{codeProtocol, "the increment of WINDOW_UPDATE is 0"}
		}
		if c.sendWindow += n; c.sendWindow > maxWindow {
			return connError{codeFlowControl, "the window of the connection overflows"}
		}
		c.pumpWaiting()
		return c.role.handleFrame(f)
	case frameHeaders, frameContinuation:
		return c.handleHeaderBlock(f)
	}
	return c.role.handleFrame(f)
}
