package upgradetest

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/internal/test/must"
)

const (
	// headerSize is the size of what precedes a value on a channel: its length and the number of its files, both in 32 bits.
	headerSize = 8
	// maxFiles is how many files a replay sends with one value at most.
	maxFiles = 4
	// patience is how long another goroutine may take to close a file.
	patience = 30 * time.Second
)

// Message is a value with a number of files.
type Message struct {
	Value any
	Files int
}

// Record returns the bytes that a channel sends for these messages. They must fit into the buffer of a socket.
func Record(t testing.TB, messages ...Message) []byte {
	c, other := channel(t)
	defer other.Close()
	file := must.Value(os.Open(os.DevNull))(t)
	defer file.Close()
	for _, m := range messages {
		must.Succeed(t, c.Send(m.Value, slices.Repeat([]int{int(file.Fd())}, m.Files)))
	}
	c.Close()
	return must.Value(io.ReadAll(other))(t)
}

// Replay is a process that sends a stream, ignores the responses, and ends.
type Replay struct {
	// Channel is the side of the channel that the process under test uses.
	Channel *upgrade.Channel

	running sync.WaitGroup
	far     *net.UnixConn // The peer of the socket that is passed as a file.
}

// Play begins to send a stream. Each value comes with the files that it declares. They are copies of one socket, from which content can
// be read once. The caller must call [Replay.Finish].
func Play(t testing.TB, stream []byte, content string) *Replay {
	ends := must.Value(unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0))(t)
	c, other := channel(t)
	r := &Replay{Channel: c, far: unixConn(t, os.NewFile(uintptr(ends[1]), "far end"))}
	must.Value(io.WriteString(r.far, content))(t)
	must.Succeed(t, r.far.CloseWrite())
	sent := make(chan struct{})
	r.running.Go(func() {
		defer close(sent)
		send(other, stream, ends[0])
		unix.Close(ends[0])
		other.CloseWrite()
	})
	r.running.Go(func() {
		io.Copy(io.Discard, other)
		<-sent
		other.Close()
	})
	return r
}

// Finish closes the channel, and fails the test unless the process under test closes all files that it has received.
// It cannot notice an open file if the process has shut the socket down.
func (r *Replay) Finish(t testing.TB) {
	t.Helper()
	defer r.far.Close()
	r.Channel.Close()
	r.running.Wait()
	r.far.SetDeadline(time.Now().Add(patience))
	if _, err := io.Copy(io.Discard, r.far); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a file that came with a message is still open")
	}
}

// send writes each value with its files. It ends early if the receiver has closed the channel.
func send(to *net.UnixConn, stream []byte, file int) {
	for len(stream) >= headerSize {
		size := min(headerSize+uint64(binary.BigEndian.Uint32(stream)), uint64(len(stream)))
		var rights []byte
		if files := min(binary.BigEndian.Uint32(stream[4:]), maxFiles); files > 0 {
			rights = unix.UnixRights(slices.Repeat([]int{file}, int(files))...)
		}
		if _, _, err := to.WriteMsgUnix(stream[:1], rights, nil); err != nil {
			return
		}
		to.Write(stream[1:size]) // After an error the next write fails too.
		stream = stream[size:]
	}
	to.Write(stream)
}

func channel(t testing.TB) (c *upgrade.Channel, other *net.UnixConn) {
	c, f, err := upgrade.NewChannelPair()
	must.Succeed(t, err)
	return c, unixConn(t, f)
}

// unixConn closes f, and returns a connection on its socket.
func unixConn(t testing.TB, f *os.File) *net.UnixConn {
	defer f.Close()
	return must.Value(net.FileConn(f))(t).(*net.UnixConn)
}
