package grpcrelay

import "encoding/binary"

// This file handles the HTTP/2 frames that work alike on both kinds of connections: SETTINGS, PING and header blocks. Each is then passed
// to c.role, which is the [Client] (a connection from a gRPC client) or the [Provider] (a connection to a gRPC server).

func (c *conn) handleSettings(f frame) error {
	switch {
	case f.id != 0:
		return connError{codeProtocol, "SETTINGS on a stream"}
	case f.flags&flagAck != 0 && len(f.body) != 0:
		return connError{codeFrameSize, "the acknowledgement of SETTINGS is not empty"}
	case len(f.body)%6 != 0:
		return connError{codeFrameSize, "the length of SETTINGS is not a multiple of 6"}
	}
	if f.flags&flagAck != 0 {
		return c.role.handleFrame(f)
	}
	for b := f.body; len(b) > 0; b = b[6:] {
		key, value := binary.BigEndian.Uint16(b), binary.BigEndian.Uint32(b[2:])
		switch key {
		case settingHeaderTableSize:
			c.enc.setMaxSize(value)
		case settingEnablePush:
			if value > 1 {
				return connError{codeProtocol, "SETTINGS_ENABLE_PUSH is neither 0 nor 1"}
			}
		case settingMaxFrameSize:
			if value < minFrameSizeSetting || value > maxFrameSizeSetting {
				return connError{codeProtocol, "SETTINGS_MAX_FRAME_SIZE is out of range"}
			}
			// The value is not used, because frames larger than the minimum would let one stream hold up others.
		case settingInitialWindowSize:
			if value > maxWindow {
				return connError{codeFlowControl, "SETTINGS_INITIAL_WINDOW_SIZE is out of range"}
			}
		}
		if err := c.role.applySetting(key, value); err != nil {
			return err
		}
	}
	c.gotSettings = true
	if err := c.beginReply(); err != nil {
		return err
	}
	c.out = appendFrameHeader(c.out, 0, frameSettings, flagAck, 0)
	return c.role.handleFrame(f)
}

func (c *conn) handlePing(f frame) error {
	switch {
	case f.id != 0:
		return connError{codeProtocol, "PING on a stream"}
	case len(f.body) != 8:
		return connError{codeFrameSize, "PING must have 8 bytes"}
	}
	if f.flags&flagAck == 0 {
		if err := c.beginReply(); err != nil {
			return err
		}
		c.out = append(appendFrameHeader(c.out, 8, framePing, flagAck, 0), f.body...)
	} else if c.awaitsPingAck {
		c.awaitsPingAck = false
		if done := c.onPingAck; done != nil {
			c.onPingAck = nil
			done()
		}
	}
	return c.role.handleFrame(f)
}

// beginReply must be called before acknowledging a frame. It fails if the peer does not read the acknowledgements.
func (c *conn) beginReply() error {
	if c.controlReplies++; c.backlog > 0 && c.controlReplies > maxControlReplies {
		return connError{codeEnhanceYourCalm, "the peer does not read acknowledgements"}
	}
	c.markDirty()
	return nil
}

const maxControlReplies = 1000

// ping sends a PING. done, if not nil, is called with its acknowledgement.
func (c *conn) ping(done func()) {
	c.awaitsPingAck, c.onPingAck = true, done
	c.markDirty()
	c.out = append(appendFrameHeader(c.out, 8, framePing, 0, 0), "mqedge\x00\x01"...)
}

// handleHeaderBlock joins CONTINUATION frames, and hands the block to the role as one HEADERS frame.
func (c *conn) handleHeaderBlock(f frame) error {
	if f.id == 0 {
		return connError{codeProtocol, "a header block has no stream"}
	}
	if f.kind == frameHeaders {
		if err := f.unpad(); err != nil {
			if se, ok := err.(streamError); ok && f.flags&flagEndHeaders != 0 {
				// Only the stream fails, so the block must still be decoded: it may change HPACK's dynamic table.
				if _, err := c.dec.decode(f.body); err != nil {
					return err
				}
				return se
			}
			return connError{codeProtocol, err.Error()}
		}
		if f.flags&flagEndHeaders != 0 {
			return c.role.handleFrame(f)
		}
		c.headerBlockStreamID, c.blockFlags, c.continuations = f.id, f.flags, 0
		c.block = append(c.block[:0], f.body...)
		return nil
	}
	if c.headerBlockStreamID == 0 {
		return connError{codeProtocol, "CONTINUATION without HEADERS"}
	}
	if len(c.block)+len(f.body) > c.dec.maxBlock {
		return errBlockTooLarge
	}
	if c.continuations++; c.continuations > c.dec.maxBlock/minAverageFrame {
		return connError{codeEnhanceYourCalm, "a header block has too many frames"}
	}
	c.block = append(c.block, f.body...)
	if f.flags&flagEndHeaders == 0 {
		return nil
	}
	whole := frame{kind: frameHeaders, flags: c.blockFlags | flagEndHeaders, id: c.headerBlockStreamID, body: c.block}
	c.headerBlockStreamID, c.block = 0, nil
	return c.role.handleFrame(whole)
}
