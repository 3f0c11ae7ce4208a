package upgrade

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// TestMain also runs as the new process.
func TestMain(m *testing.M) {
	if os.Getenv(upgradeEnvVar) == "" {
		goleak.VerifyTestMain(m)
		return
	}
	p, err := Inherit()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(3)
	}
	switch string(p.State[:min(len(p.State), 4)]) {
	case "fail":
		p.Fail(errors.New("no: \"such\nthing\""))
		os.Exit(1)
	case "exit":
		os.Exit(7)
	case "hang":
		time.Sleep(time.Hour)
	case "echo":
		p.Serve()
		echo(p.Sockets[0])
	}
	if os.Getenv("SECRET") != "" || os.Getenv(upgradeEnvVar) != "" {
		p.Fail(errors.New("it has variables that it should not have"))
	}
	l, err := net.FileListener(p.Sockets[0])
	if err != nil {
		p.Fail(err)
		os.Exit(1)
	}
	p.Serve()
	for {
		c, err := l.Accept()
		if err != nil {
			os.Exit(1)
		}
		<-p.Released()
		fmt.Fprintf(c, "%d bytes, then %d\n", len(p.State), len(p.TakeLatestState()))
		c.Close()
		os.Exit(0)
	}
}

// echo returns each value with its files on a channel, until it is closed.
func echo(end *os.File) {
	c, err := NewChannel(end)
	if err != nil {
		panic(err)
	}
	for {
		var v struct{ Names []string }
		files, err := c.Receive(&v)
		if err != nil {
			os.Exit(0)
		}
		c.Send(v, files)
	}
}

// eachParent runs a test with a new process that is a child of this one, and with one that is a child of its parent, as under systemd.
func eachParent(t *testing.T, test func(t *testing.T)) {
	t.Run("child", test)
	t.Run("sibling", func(t *testing.T) {
		t.Setenv("NOTIFY_SOCKET", "/nonexistent")
		test(t)
	})
}

func startSuccessor(t *testing.T, state []byte) (*Successor, net.Listener) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	f, err := Duplicate(l.(*net.TCPListener))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	t.Setenv("SECRET", "1")
	s, err := Start(Command{Path: os.Args[0], Without: []string{"SECRET"}}, state, []*os.File{f})
	if err != nil {
		t.Fatal(err)
	}
	return s, l
}

func TestTheNewProcessServesOnTheInheritedSocketAfterRelease(t *testing.T) {
	eachParent(t, func(t *testing.T) {
		state := bytes.Repeat([]byte("x"), 1<<20) // more than a pipe holds
		s, l := startSuccessor(t, state)
		if err := s.Serves(t.Context()); err != nil {
			t.Fatal(err)
		}
		addr := l.Addr().String()
		l.Close()
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("before it was released: %v", err)
		}
		s.Release(state[1:])
		c.SetReadDeadline(time.Time{})
		if line, err := bufio.NewReader(c).ReadString('\n'); line != "1048576 bytes, then 1048575\n" {
			t.Errorf("%q, %v", line, err)
		}
		<-s.Ended()
	})
}

func TestANewProcessThatFailsReportsTheReasonAndEnds(t *testing.T) {
	eachParent(t, func(t *testing.T) {
		for state, want := range map[string]string{"fail": "no: \"such\nthing\"", "exit": "exit status "} {
			s, l := startSuccessor(t, []byte(state))
			if err := s.Serves(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v", state, err)
			}
			<-s.Ended()
			closed := make(chan struct{})
			go func() { // blocks if the socket is in blocking mode
				l.(*net.TCPListener).SetDeadline(time.Now().Add(time.Millisecond))
				l.Accept()
				l.Close()
				close(closed)
			}()
			select {
			case <-closed:
			case <-time.After(testwait.Patience):
				t.Errorf("%s: the socket blocks", state)
			}
		}
	})
}

func TestANewProcessThatHangsIsKilled(t *testing.T) {
	eachParent(t, func(t *testing.T) {
		s, _ := startSuccessor(t, []byte("hang"))
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := s.Serves(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		<-s.Ended()
	})
}

func TestChildrenOfAHangingNewProcessAreNotWaitedFor(t *testing.T) {
	held, hold, err := os.Pipe() // the child of the new process runs until this is closed
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	s, err := Start(Command{Path: "/bin/sh", Args: []string{"-c", "cat <&5 & wait"}}, nil, []*os.File{held})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	served := make(chan error, 1)
	go func() { served <- s.Serves(ctx) }()
	select {
	case err := <-served:
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		hold.Close()
	case <-time.After(testwait.Patience):
		hold.Close()
		t.Errorf("it waits for what the new process started: %v", <-served)
	}
}

func TestAMissingProgramIsAnError(t *testing.T) {
	eachParent(t, func(t *testing.T) {
		if _, err := Start(Command{Path: t.TempDir() + "/gone"}, nil, nil); !errors.Is(err, os.ErrNotExist) {
			t.Error(err)
		}
	})
}

func TestAnUpgradeWithTooManySocketsFailsWithTheLimitAndTheRemedy(t *testing.T) {
	sockets := make([]*os.File, maxSockets+1) // A nil file is closed in the new process, so the test needs no high limit of open files.
	s, err := Start(Command{Path: os.Args[0]}, nil, sockets)
	if err != nil {
		t.Fatal(err)
	}
	const want = "the running process has 4,097 sockets, which exceeds the maximum of 4,096 in an upgrade: " +
		"remove bind addresses and reload first, or restart mqedge instead"
	if err := s.Serves(t.Context()); err == nil || err.Error() != want {
		t.Errorf("error = %v, want %s", err, want)
	}
	<-s.Ended()
}

func TestAProcessThatWasNotUpgradedHasNoPredecessor(t *testing.T) {
	p, err := Inherit()
	if p != nil || err != nil {
		t.Fatalf("%v, %v", p, err)
	}
	p.Serve()
	p.Fail(errors.New("ignored"))
	<-p.Released()
	t.Setenv(upgradeEnvVar, "many")
	if _, err := Inherit(); err == nil || !strings.Contains(err.Error(), "do not set it") {
		t.Error(err)
	}
}

func FuzzReadState(f *testing.F) {
	f.Add([]byte("5\nstate"))
	f.Add([]byte("-1\n"))
	f.Add([]byte("99\nshort"))
	testfuzz.Fuzz(f, func(t *testing.T, b []byte) {
		state, err := readState(bufio.NewReader(io.LimitReader(bytes.NewReader(b), 1<<16)))
		if err == nil && !bytes.Contains(b, state) {
			t.Errorf("%q of %q", state, b)
		}
		for _, pieces := range testfuzz.Readers(b) {
			split, splitErr := readState(bufio.NewReader(io.LimitReader(pieces, 1<<16)))
			if !bytes.Equal(split, state) || (splitErr == nil) != (err == nil) {
				t.Errorf("in pieces %q, %v; whole %q, %v", split, splitErr, state, err)
			}
		}
	})
}
