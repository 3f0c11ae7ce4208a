package upgrade

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Bounds for a value on a [Channel]. The kernel passes at most 253 files with one sendmsg call.
const (
	maxValue        = 64 << 20 // bytes
	maxFiles        = 1000
	filesPerSendmsg = 250

	headerSize = 8       // the length of the value and the number of its files, both in 32 bits
	keptBuffer = 1 << 20 // bytes that a channel keeps for the next value
)

// Channel passes values and open files between two processes. One goroutine can send while another receives. After an error it can
// only be closed, except where a method says otherwise.
type Channel struct {
	conn *net.UnixConn

	encoder *gob.Encoder
	out     bytes.Buffer // what encoder writes
	sendErr error        // Once set, every Send fails.

	decoder    *gob.Decoder
	in         bytes.Buffer // what decoder reads
	rights     []byte       // The buffer for SCM_RIGHTS control messages.
	files      []int        // The descriptors received for the current value.
	filesLost  bool         // The kernel dropped some of these descriptors.
	receiveErr error        // Once set, every Receive fails.
}

// NewChannel returns a channel that uses one end of a pair. It closes f.
func NewChannel(f *os.File) (*Channel, error) {
	defer f.Close()
	conn, err := net.FileConn(f)
	if err != nil {
		return nil, err
	}
	socket, ok := conn.(*net.UnixConn)
	if !ok {
		conn.Close()
		return nil, fmt.Errorf("%s is a %s socket, not a Unix socket", f.Name(), conn.LocalAddr().Network())
	}
	c := &Channel{conn: socket, rights: make([]byte, unix.CmsgSpace(4*(filesPerSendmsg+3)))}
	c.encoder, c.decoder = gob.NewEncoder(&c.out), gob.NewDecoder(&c.in)
	return c, nil
}

// NewChannelPair returns a channel and its other end, which another process inherits. The caller closes both.
func NewChannelPair() (*Channel, *os.File, error) {
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	other := os.NewFile(uintptr(ends[1]), "channel")
	c, err := NewChannel(os.NewFile(uintptr(ends[0]), "channel"))
	if err != nil {
		other.Close()
		return nil, nil, err
	}
	return c, other, nil
}

// Send sends a value that encoding/gob can encode, and copies of up to 1,000 open files. The caller keeps the files. Until the other
// process receives them, they count towards the kernel's limit for a user, which is RLIMIT_NOFILE.
func (c *Channel) Send(v any, files []int) error {
	if c.sendErr == nil {
		c.sendErr = c.send(v, files)
	}
	return c.sendErr
}

func (c *Channel) send(v any, files []int) error {
	if len(files) > maxFiles {
		return fmt.Errorf("cannot send %d file descriptors in one message: the maximum is %d", len(files), maxFiles)
	}
	c.out.Reset()
	c.out.Write(make([]byte, headerSize))
	if err := c.encoder.Encode(v); err != nil {
		return err
	}
	frame := c.out.Bytes()
	if n := len(frame) - headerSize; n > maxValue {
		return fmt.Errorf("a %T of %d bytes is too large to send, the maximum is %d", v, n, maxValue)
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-headerSize))
	binary.BigEndian.PutUint32(frame[4:], uint32(len(files)))
	for len(frame) > 0 {
		part, partFiles := frame, files
		if len(files) > filesPerSendmsg {
			part, partFiles = frame[:1], files[:filesPerSendmsg] // Each sendmsg must carry a byte of data; the header has enough.
		}
		var rights []byte
		if len(partFiles) > 0 {
			rights = unix.UnixRights(partFiles...)
		}
		n, _, err := c.conn.WriteMsgUnix(part, rights, nil) // the first byte carries the files
		if errors.Is(err, unix.ETOOMANYREFS) {
			return fmt.Errorf("the file descriptors in transit between the processes exceed the limit of open files: %w", err)
		}
		if err != nil {
			return err
		}
		frame, files = frame[n:], files[len(partFiles):]
	}
	if c.out.Cap() > keptBuffer {
		c.out = bytes.Buffer{}
	}
	return nil
}

// Receive stores the next value in v, a pointer, and returns its files in the order in which they were sent. The caller owns them;
// child processes do not inherit them. The error is [io.EOF] if the other process has closed the channel or ended. The channel can
// be used further after [ErrFilesLost], and if the deadline has passed before a value began to arrive.
func (c *Channel) Receive(v any) (files []int, err error) {
	if c.receiveErr != nil {
		return nil, c.receiveErr
	}
	var header [headerSize]byte
	c.files, c.filesLost = nil, false
	n, err := c.read(header[:])
	if n == 0 && errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, err
	}
	if err == nil {
		err = c.receive(v, int(binary.BigEndian.Uint32(header[:])), int(binary.BigEndian.Uint32(header[4:])))
	}
	if err == nil {
		return c.files, nil
	}
	closeDescriptors(c.files)
	if !errors.Is(err, ErrFilesLost) {
		c.receiveErr = err
	}
	return nil, err
}

// ReceiveValue is [Channel.Receive] for a value that needs no files. It closes any that come with it.
func (c *Channel) ReceiveValue(v any) error {
	files, err := c.Receive(v)
	closeDescriptors(files)
	return err
}

func closeDescriptors(files []int) {
	for _, fd := range files {
		unix.Close(fd)
	}
}

// receive reads what follows a header.
func (c *Channel) receive(v any, size, files int) error {
	if size > maxValue || files > maxFiles {
		return fmt.Errorf("the other process announced %d bytes and %d file descriptors, but the maximums are %d and %d", size, files, maxValue, maxFiles)
	}
	c.in.Reset()
	c.in.Grow(size)
	value := c.in.AvailableBuffer()[:size]
	if _, err := c.read(value); err == io.EOF {
		return io.ErrUnexpectedEOF
	} else if err != nil {
		return err
	}
	c.in.Write(value)
	err := c.decoder.Decode(v)
	rest := c.in.Len()
	if c.in.Cap() > keptBuffer {
		c.in = bytes.Buffer{}
	}
	switch {
	case err == io.EOF:
		return errors.New("the other process sent an empty message")
	case err != nil:
		return err
	case rest > 0:
		return fmt.Errorf("%d unexpected bytes follow a message of type %T", rest, v)
	case c.filesLost:
		return fmt.Errorf("%d of %d %w", files-len(c.files), files, ErrFilesLost)
	case len(c.files) != files:
		return fmt.Errorf("%d file descriptors arrived with a message of type %T that declares %d", len(c.files), v, files)
	}
	return nil
}

// read fills b and collects files. It never reads further, because the next bytes can have files that belong to the next value.
func (c *Channel) read(b []byte) (n int, err error) {
	for n < len(b) {
		more, control, flags, _, err := c.conn.ReadMsgUnix(b[n:], c.rights)
		switch {
		case err == nil:
		case !errors.Is(err, io.EOF) && !errors.Is(err, unix.ECONNRESET): // reset: the other process left something unread
			return n, err
		case n > 0:
			return n, io.ErrUnexpectedEOF
		default:
			return n, io.EOF
		}
		n += more
		c.filesLost = c.filesLost || flags&unix.MSG_CTRUNC != 0
		if err := c.collect(c.rights[:control]); err != nil {
			return n, err
		}
	}
	return n, nil
}

func (c *Channel) collect(control []byte) error {
	messages, err := syscall.ParseSocketControlMessage(control)
	if err != nil {
		return err
	}
	for _, m := range messages {
		files, err := syscall.ParseUnixRights(&m)
		if err != nil {
			return err
		}
		c.files = append(c.files, files...)
	}
	return nil
}

// SetDeadline ends Send and Receive at t with [os.ErrDeadlineExceeded]; the zero time means never.
func (c *Channel) SetDeadline(t time.Time) error { return c.conn.SetDeadline(t) }

// Close closes the channel. The other process can still receive what was sent.
func (c *Channel) Close() error { return c.conn.Close() }
