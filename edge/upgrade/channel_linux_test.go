package upgrade

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// batch is a value with files. Names are those of its files, in order.
type batch struct {
	Names []string
	Data  []byte
}

func newPair(t testing.TB) (a, b *Channel) {
	t.Helper()
	a, end, err := NewChannelPair()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
	if b, err = NewChannel(end); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close() })
	return a, b
}

// newRawPair returns a channel and a socket to write anything to it.
func newRawPair(t *testing.T) (*Channel, *net.UnixConn) {
	t.Helper()
	c, end, err := NewChannelPair()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	defer end.Close()
	raw, err := net.FileConn(end)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { raw.Close() })
	return c, raw.(*net.UnixConn)
}

func openFile(t testing.TB, name string) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), name))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

// countOpen returns the number of files that this process has open.
func countOpen(t *testing.T) int {
	t.Helper()
	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(open)
}

func TestEveryValueArrivesWithItsFiles(t *testing.T) {
	a, b := newPair(t)
	files := make(map[string]*os.File)
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		files[name] = openFile(t, name)
	}
	before := countOpen(t)
	const seed = 7
	random := rand.New(rand.NewPCG(seed, 0))
	var sent []batch
	for _, count := range []int{0, 1, 0, 249, 250, 251, 0, 2, maxFiles, 3, 500, 0, 128, 128} {
		v := batch{Data: make([]byte, random.IntN(1<<random.IntN(20)))}
		for range count {
			v.Names = append(v.Names, string(rune('a'+random.IntN(len(files)))))
		}
		sent = append(sent, v)
	}
	failed := make(chan error, 1)
	go func() {
		for _, v := range sent {
			var fds []int
			for _, name := range v.Names {
				fds = append(fds, int(files[name].Fd()))
			}
			if err := a.Send(v, fds); err != nil {
				failed <- err
				return
			}
		}
		failed <- a.Close()
	}()
	for i, want := range sent {
		var got batch
		fds, err := b.Receive(&got)
		if err != nil {
			t.Fatalf("value %d: %v", i, err)
		}
		if len(got.Data) != len(want.Data) || len(fds) != len(want.Names) {
			t.Fatalf("value %d has %d bytes and %d files, want %d and %d", i, len(got.Data), len(fds), len(want.Data), len(want.Names))
		}
		for j, fd := range fds {
			f := os.NewFile(uintptr(fd), "")
			info, err := f.Stat()
			if err != nil {
				t.Fatal(err)
			}
			if own, _ := files[want.Names[j]].Stat(); !os.SameFile(info, own) {
				t.Fatalf("value %d: file %d is not %s", i, j, want.Names[j])
			}
			if flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFD, 0); err != nil || flags&unix.FD_CLOEXEC == 0 {
				t.Fatalf("value %d: child processes inherit file %d (%v)", i, j, err)
			}
			f.Close()
		}
	}
	if err := <-failed; err != nil {
		t.Error(err)
	}
	if _, err := b.Receive(&batch{}); err != io.EOF {
		t.Errorf("after the last value: %v", err)
	}
	b.Close()
	if after := countOpen(t); after != before-2 { // the channels
		t.Errorf("%d files are open, want %d", after, before-2)
	}
}

func TestWhatAChannelCannotPassIsAnError(t *testing.T) {
	f := int(openFile(t, "file").Fd())
	for name, c := range map[string]struct {
		value any
		files []int
		want  string
	}{
		"a large value":  {make([]byte, maxValue), nil, "too large to send"},
		"too many files": {1, make([]int, maxFiles+1), "cannot send 1001 file descriptors"},
		"a closed file":  {1, []int{f, 1 << 20}, "bad file descriptor"},
		"a function":     {func() {}, nil, "gob"},
	} {
		a, _ := newPair(t)
		for range 2 { // nothing follows on a channel that has failed
			if err := a.Send(c.value, c.files); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v", name, err)
			}
			c.value, c.files = 1, nil
		}
	}
}

func TestAnInvalidMessageIsAnErrorAndLeavesNoFileOpen(t *testing.T) {
	f := int(openFile(t, "file").Fd())
	var value bytes.Buffer
	gob.NewEncoder(&value).Encode("text")
	message := func(size, files int, value string) string {
		header := binary.BigEndian.AppendUint32(nil, uint32(size))
		return string(binary.BigEndian.AppendUint32(header, uint32(files))) + value
	}
	for name, c := range map[string]struct{ message, want string }{
		"no file announced":  {message(value.Len(), 0, value.String()), "2 file descriptors arrived with a message of type *string that declares 0"},
		"a file is missing":  {message(value.Len(), 3, value.String()), "2 file descriptors arrived with a message of type *string that declares 3"},
		"too large":          {message(maxValue+1, 2, ""), "announced 67108865 bytes"},
		"too many files":     {message(1, maxFiles+1, ""), "and 1001 file descriptors"},
		"no value":           {message(0, 2, ""), "an empty message"},
		"two values":         {message(2*value.Len(), 2, value.String()+value.String()), "bytes follow"},
		"not gob":            {message(4, 2, "\x03abc"), "gob"},
		"cut in the header":  {message(1, 2, "")[:5], io.ErrUnexpectedEOF.Error()},
		"cut after it":       {message(value.Len(), 2, ""), io.ErrUnexpectedEOF.Error()},
		"cut in the value":   {message(value.Len(), 2, value.String()[:2]), io.ErrUnexpectedEOF.Error()},
		"of another program": {"GET / HTTP/1.1\r\n\r\n", "announced"},
	} {
		t.Run(name, func(t *testing.T) {
			channel, raw := newRawPair(t)
			before := countOpen(t)
			if _, _, err := raw.WriteMsgUnix([]byte(c.message), unix.UnixRights(f, f), nil); err != nil {
				t.Fatal(err)
			}
			raw.Close()
			var got string
			for range 2 { // nothing is read after an error
				if files, err := channel.Receive(&got); err == nil || !strings.Contains(err.Error(), c.want) || files != nil {
					t.Errorf("%v, %v; want %q", files, err, c.want)
				}
			}
			if after := countOpen(t); after != before-1 {
				t.Errorf("%d files are open, want %d", after, before-1)
			}
		})
	}
}

func TestFilesAboveTheLimitOfOpenFilesAreReportedAsLost(t *testing.T) {
	a, b := newPair(t)
	f := openFile(t, "file")
	files := make([]int, 300) // two messages
	for i := range files {
		files[i] = int(f.Fd())
	}
	before := countOpen(t)
	for _, v := range []batch{{Names: []string{"first"}}, {Names: []string{"second"}}} {
		if err := a.Send(v, files); err != nil {
			t.Fatal(err)
		}
	}
	var usual unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &usual); err != nil {
		t.Fatal(err)
	}
	few := usual
	few.Cur = uint64(before + 100)
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &few); err != nil {
		t.Fatal(err)
	}
	var got batch
	_, err := b.Receive(&got)
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &usual); err != nil {
		t.Fatal(err)
	}
	if !errors.Is(err, ErrFilesLost) || got.Names[0] != "first" {
		t.Errorf("%q, %v", got.Names, err)
	}
	if after := countOpen(t); after != before {
		t.Errorf("%d files are open, want %d", after, before)
	}
	received, err := b.Receive(&got)
	if err != nil || len(received) != len(files) || got.Names[0] != "second" {
		t.Errorf("the next value is %q with %d files, %v", got.Names, len(received), err)
	}
	for _, fd := range received {
		unix.Close(fd)
	}
}

func TestADeadlineEndsSendAndReceive(t *testing.T) {
	a, b := newPair(t)
	b.SetDeadline(time.Now().Add(-time.Second))
	var got int
	if _, err := b.Receive(&got); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error(err)
	}
	b.SetDeadline(time.Time{})
	if err := a.Send(5, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Receive(&got); err != nil || got != 5 {
		t.Errorf("after a deadline before a value: %d, %v", got, err)
	}
	sent := make(chan error)
	go func() { sent <- a.Send(make([]byte, 8<<20), nil) }() // more than the kernel stores
	if _, err := b.conn.Read(make([]byte, headerSize)); err != nil {
		t.Fatal(err)
	}
	a.SetDeadline(time.Now())
	if err := <-sent; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error(err)
	}
}

func TestTheEndOfTheOtherProcessIsNoticedBySendAndReceive(t *testing.T) {
	a, b := newPair(t)
	if err := a.Send("unread", nil); err != nil {
		t.Fatal(err)
	}
	b.Close()
	if _, err := a.Receive(new(string)); err != io.EOF {
		t.Error(err)
	}
	if err := a.Send("more", nil); !errors.Is(err, unix.EPIPE) {
		t.Error(err)
	}
}

func TestTheNewProcessInheritsAChannel(t *testing.T) {
	c, end, err := NewChannelPair()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	s, err := Start(Command{Path: os.Args[0]}, []byte("echo"), []*os.File{end})
	end.Close()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Abandon()
	if err := s.Serves(t.Context()); err != nil {
		t.Fatal(err)
	}
	f := openFile(t, "file")
	if err := c.Send(batch{Names: []string{"x"}}, []int{int(f.Fd())}); err != nil {
		t.Fatal(err)
	}
	var got batch
	files, err := c.Receive(&got)
	if err != nil || len(files) != 1 || got.Names[0] != "x" {
		t.Fatalf("%v with files %v, %v", got, files, err)
	}
	unix.Close(files[0])
	s.Abandon()
	if _, err := c.Receive(&got); err != io.EOF {
		t.Errorf("after the end of the process: %v", err)
	}
}

func TestOnlyAUnixSocketIsAChannel(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, open := range []func() (*os.File, error){l.(*net.TCPListener).File, func() (*os.File, error) { return openFile(t, "file"), nil }} {
		f, err := open()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := NewChannel(f); err == nil {
			t.Errorf("%s is accepted", f.Name())
		}
	}
}

// BenchmarkChannel passes 64 connections of two files each in each round.
func BenchmarkChannel(b *testing.B) {
	type connection struct {
		ID, Name, Address string
		Ages              [6]time.Duration
		Counters          [8]uint64
		Secrets           [4][]byte
	}
	from, to := newPair(b)
	f := int(openFile(b, "file").Fd())
	batch, files := make([]connection, 64), make([]int, 128)
	for i := range batch {
		batch[i] = connection{ID: "a-device-0123456789", Name: "mqtts", Address: "192.0.2.1:50123", Secrets: [4][]byte{make([]byte, 48), make([]byte, 48), make([]byte, 12), make([]byte, 12)}}
		files[2*i], files[2*i+1] = f, f
	}
	go func() {
		for from.Send(batch, files) == nil {
		}
	}()
	for b.Loop() {
		batch := batch[:0:0]
		received, err := to.Receive(&batch)
		if err != nil {
			b.Fatal(err)
		}
		for _, fd := range received {
			unix.Close(fd)
		}
	}
}
